// The destination cluster of a link: its nodes in the run's target, their settings, and the restart of processes that exit.
#pragma once

#include <expected>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "harness/engine/cluster_run.h"
#include "harness/targets/node_inspector.h"

namespace squall::scenarios {

class DestinationCluster final : public ProcessListener {
 public:
  struct Replica {
    const ServerNode* server = nullptr;
    ReplicaStatus status;
  };

  explicit DestinationCluster(Cluster& run, Supervisor& supervisor);

  // Adds and starts the servers, after all nodes of the source. The error names a setting that they reject.
  [[nodiscard]] std::expected<void, LanguageError> start();
  // Adds a client node in the destination's region.
  [[nodiscard]] NodeIndex add_client(const std::string& name);
  // Requests the controlled shutdown of the brokers, or of the dedicated controllers.
  void stop(bool brokers);

  [[nodiscard]] client::ClusterOptions client_options(std::string client_id) const;
  [[nodiscard]] const ClusterView& view() const { return view_; }
  // The newest metadata of the servers that have a process. Null if none has any.
  [[nodiscard]] std::shared_ptr<const raft::MetadataImage> image() const;
  // The online replicas of all servers that serve. Costs O(replicas).
  [[nodiscard]] std::vector<Replica> replicas() const;
  // A server that does not serve, or null.
  [[nodiscard]] const ServerNode* missing_server() const;

  [[nodiscard]] ServerLaunch launching(NodeIndex node) override;
  void started_serving(NodeIndex node) override { server_at(node).serving = true; }
  void stopped_serving(NodeIndex node) override { server_at(node).serving = false; }
  [[nodiscard]] bool is_serving(NodeIndex node) const override { return server_at(node).serving; }
  [[nodiscard]] bool controller_is_in_zookeeper() const override { return false; }
  void start_failed(NodeIndex node, const std::string& reason, bool corrupt_metadata) override;
  void fatal_error(NodeIndex node, const std::string& reason) override;
  void exited(NodeIndex node) override;

 private:
  [[nodiscard]] ServerNode& server_at(NodeIndex node) const { return *run_.destination.server_at(node); }
  [[nodiscard]] const ServerInspector* process_of(const ServerNode& server) const;

  Cluster& run_;
  Supervisor& supervisor_;
  Plan plan_;
  TargetSetup setup_;
  NewestView view_;
  std::set<NodeIndex> exited_;  // the servers whose last process was not killed
};

}  // namespace squall::scenarios
