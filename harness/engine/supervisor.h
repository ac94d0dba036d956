// Adds the nodes of a run to its target, tracks the server processes, and restarts those that exit, as systemd would.
#pragma once

#include <expected>
#include <set>

#include "harness/engine/context.h"

namespace squall::scenarios {

class Supervisor final : public ProcessListener {
 public:
  explicit Supervisor(RunContext& run) : run_{run} {}

  // Adds all nodes and starts the servers, except those that an operator step or a migration starts later.
  // Returns an error if a server rejects the scenario's configuration.
  [[nodiscard]] std::expected<void, LanguageError> build_cluster();

  [[nodiscard]] ServerLaunch launching(NodeIndex node) override;
  [[nodiscard]] std::optional<Instant> certificate_expiry(NodeIndex node) const override {
    return run_.servers[node].certificate_expires;
  }
  void started_serving(NodeIndex node) override;
  void stopped_serving(NodeIndex node) override { run_.servers[node].serving = false; }
  [[nodiscard]] bool is_serving(NodeIndex node) const override { return run_.servers[node].serving; }
  [[nodiscard]] bool controller_is_in_zookeeper() const override { return run_.znodes_decide; }
  void start_failed(NodeIndex node, const std::string& reason, bool corrupt_metadata) override;
  void fatal_error(NodeIndex node, const std::string& reason) override;
  void exited(NodeIndex node) override;

 private:
  NodeIndex add_node(const NodeSpec& spec);
  void add_clients();
  [[nodiscard]] std::expected<void, LanguageError> add_ensemble();
  void restart_if_wanted(NodeIndex node);
  void check_last_exit(const ServerNode& server);
  void permit_loss_by_failed_syncs(ServerNode& server);
  void remove_corrupt_metadata(ServerNode& server);

  RunContext& run_;
  std::set<NodeIndex> exited_;  // the servers whose last process was not killed
};

[[nodiscard]] const std::vector<std::string>& log_directories_of(const ServerNode& server);
// Starts a broker or controller for the first time. It is part of the cluster from now on.
void start_server(RunContext& run, ServerNode& server);
// Restarts a server or client that was killed or stopped. Does nothing if it has a process, or is not part of the cluster.
// The start is deferred while `RunContext::start_holds` holds the node.
void start_again(RunContext& run, NodeIndex node);

}  // namespace squall::scenarios
