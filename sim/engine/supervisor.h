// Adds the nodes of a run to its target, tracks the server processes, and restarts those that exit, as systemd would.
#pragma once

#include <expected>
#include <set>

#include "sim/engine/cluster.h"
#include "sim/model/cluster_model.h"
#include "sim/verdict/check.h"

namespace squall::scenarios {

class Supervisor final : public ProcessListener {
 public:
  Supervisor(Cluster& cluster, ClusterModel& model, CheckList& checks) : cluster_{cluster}, model_{model}, checks_{checks} {}

  // Adds all nodes and starts the servers, except those that an operator step or a migration starts later.
  // Returns an error if a server rejects the scenario's configuration. It adds a control client unless `control` names one.
  [[nodiscard]] std::expected<void, LanguageError> build_cluster(std::optional<NodeIndex> control);
  NodeIndex add_node(const NodeSpec& spec);
  // Reports a process that did not exit, or that leaked resources.
  void check_exit(NodeIndex node, bool exited) const;

  [[nodiscard]] ServerLaunch launching(NodeIndex node) override;
  [[nodiscard]] std::optional<Instant> certificate_expiry(NodeIndex node) const override {
    return cluster_.server_at(node)->certificate_expires;
  }
  void started_serving(NodeIndex node) override;
  void stopped_serving(NodeIndex node) override { cluster_.server_at(node)->serving = false; }
  [[nodiscard]] bool is_serving(NodeIndex node) const override { return cluster_.server_at(node)->serving; }
  [[nodiscard]] bool controller_is_in_zookeeper() const override { return cluster_.znodes_decide; }
  void start_failed(NodeIndex node, const std::string& reason, bool corrupt_metadata) override;
  void fatal_error(NodeIndex node, const std::string& reason) override;
  void exited(NodeIndex node) override;

 private:
  [[nodiscard]] bool may_have_corrupt_metadata(const ServerNode& server) const;
  void add_clients();
  [[nodiscard]] std::expected<void, LanguageError> add_ensemble();
  void restart_if_wanted(NodeIndex node);
  void permit_loss_by_failed_syncs(ServerNode& server);
  void remove_corrupt_metadata(ServerNode& server);

  Cluster& cluster_;
  ClusterModel& model_;
  CheckList& checks_;
  std::set<NodeIndex> exited_;  // the servers whose last process was not killed
};

struct Leftovers;
void check_leftovers(const Check& check, const Subject& subject, std::string_view node, const Leftovers& left);
[[nodiscard]] const std::vector<std::string>& log_directories_of(const ServerNode& server);
// Starts a broker or controller for the first time. It is part of the cluster from now on.
void start_server(Cluster& cluster, ServerNode& server);
// Restarts a server or client that was killed or stopped. Does nothing if it has a process, or is not part of the cluster.
// The start is deferred while `Cluster::start_holds` holds the node.
void start_again(Cluster& cluster, NodeIndex node);

}  // namespace squall::scenarios
