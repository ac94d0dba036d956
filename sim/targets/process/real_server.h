// One broker, controller or ZooKeeper server of a real cluster, through all its starts.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "sim/programs/real/child_process.h"
#include "sim/targets/launch/node_setup.h"
#include "sim/targets/polled/polled_view.h"
#include "sim/targets/process/real_node.h"

namespace squall::scenarios {

// What the servers of a run share. All references outlive them.
struct RealCluster {
  runtime::World& world;
  const TargetSetup& setup;
  const Launcher& launcher;
  const ClusterLayout& layout;
  PolledView& view;
  // Whether the servers that this one needs for its first start are ready.
  std::function<bool(const NodeLayout&)> may_boot;
  // Ends the run with an error.
  std::function<void(std::string)> abort;
};

// Only `supervise` waits. The other methods change the state at once, as on the simulator, and the process follows.
class RealServer final : public RealNode {
 public:
  RealServer(const RealCluster& cluster, NodeIndex index, const NodeLayout& layout, int network_namespace)
      : cluster_{cluster}, index_{index}, layout_{layout}, network_namespace_{network_namespace} {}

  // Carries out each start, and reports it to the `ProcessListener`. Runs in a fiber until that is cancelled.
  void supervise();

  void restart() override;
  void request_stop() override;
  void kill() override;
  void wipe() override { files_.wipe(); }
  void pause() override;
  void resume() override;

  [[nodiscard]] const NodeLayout& layout() const { return layout_; }
  [[nodiscard]] ProcessState state() const override { return state_; }
  [[nodiscard]] std::uint32_t incarnation() const override { return incarnation_; }
  [[nodiscard]] bool is_stopping() const override { return state_ != ProcessState::stopped && stop_requested_; }
  [[nodiscard]] bool is_ready() const { return state_ != ProcessState::stopped && ready_; }
  // Why its last start failed; empty if it has been ready since.
  [[nodiscard]] const std::string& start_failure() const { return start_failure_; }
  // For the end of a message.
  [[nodiscard]] std::string log_tail() const;

 private:
  // False once the incarnation that `supervise` works on has been killed.
  [[nodiscard]] bool is_current() const { return state_ != ProcessState::stopped && supervised_ == incarnation_; }
  void run_incarnation();
  // Empty if the command could not be started, which ends the run.
  [[nodiscard]] std::optional<supervisor::ExitStatus> run_command(const CommandLine& command, bool is_server);
  void report_exit(const supervisor::ExitStatus& status);
  void report_failed_start(const supervisor::ExitStatus& status, const std::string& reason);

  const RealCluster& cluster_;
  NodeIndex index_;
  const NodeLayout& layout_;
  int network_namespace_;
  NodeSetup files_{cluster_.setup, cluster_.layout, index_, layout_};
  std::optional<supervisor::ChildProcess> child_;
  ProcessState state_ = ProcessState::stopped;
  std::uint32_t incarnation_ = 0;
  std::uint32_t supervised_ = 0;
  bool stop_requested_ = false;
  bool runs_server_ = false;  // `child_` is the server, not a set-up command
  bool ready_ = false;
  bool was_ever_ready_ = false;
  std::string start_failure_;
};

}  // namespace squall::scenarios
