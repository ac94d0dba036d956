// One broker, controller or ZooKeeper server that is an unmodified program on a simulated machine, through all its starts.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "sim/programs/real/child_process.h"
#include "sim/targets/hosted/java_programs.h"
#include "sim/targets/hosted/log_levels.h"
#include "sim/targets/hosted/node_program.h"
#include "sim/targets/hosted/replacement_trial.h"
#include "sim/targets/hosted/server_disks.h"
#include "sim/targets/hosted/server_log.h"
#include "sim/targets/launch/node_setup.h"
#include "sim/targets/polled/polled_view.h"

namespace squall::scenarios {

// The parts that the servers of a run share. All references outlive them.
struct HostedCluster {
  const TargetSetup& setup;
  supervisor::Host& host;
  const ClusterLayout& layout;
  const std::vector<JavaProgram>& java;
  PolledView& view;
  ServerProgramObserver& observer;
  InboundLayers inbound;
  const ServerLogLevels& log_levels;
  std::function<void(std::string)> abort;  // ends the run with an error
};

class HostedServer {
 public:
  HostedServer(const HostedCluster& cluster, sim::Node& machine, const NodeLayout& layout, const Launcher& launcher);

  // The machine's process. Returns when the server has exited.
  void run_process();
  // These take effect at the next start.
  void set_property(const std::string& key, const std::string& value) { files_.set_property(key, value); }
  void replace_program(const Launcher& launcher) { next_launcher_ = &launcher; }
  void wipe() { files_.wipe(); }
  // Asks a running JVM to write its threads' stacks to its log. Returns false for any other server.
  [[nodiscard]] bool request_thread_dump();

  [[nodiscard]] const NodeLayout& layout() const { return layout_; }
  [[nodiscard]] std::string next_program() const { return next_launcher_->label(); }
  [[nodiscard]] bool runs_apache_kafka() const { return launcher_->is_apache_kafka(); }
  [[nodiscard]] ServerDisks& disks() { return disks_; }
  [[nodiscard]] supervisor::ThreadFaults& thread_faults() { return thread_faults_; }
  [[nodiscard]] bool is_starting() const;
  // Why its last start failed; empty if it has been ready since.
  [[nodiscard]] const std::string& start_failure() const { return start_failure_; }

 private:
  // Empty if the command cannot run, which ends the run.
  [[nodiscard]] std::optional<supervisor::ExitStatus> run_command(NodeProgram& program, const CommandLine& command,
                                                                  supervisor::Storage* storage = nullptr);
  void watch_readiness(NodeProgram& program);
  void report_exit(const supervisor::ExitStatus& status);

  const HostedCluster& cluster_;
  sim::Node& machine_;
  const NodeLayout& layout_;
  const Launcher* next_launcher_;
  const Launcher* launcher_ = next_launcher_;
  NodeSetup files_;
  ReplacementTrial trial_{cluster_.setup.plan.ensemble > 0};
  ServerLog log_{cluster_.observer, machine_.index()};
  ServerDisks disks_{machine_, layout_, cluster_.setup.plan, cluster_.host.outer_path(""), cluster_.observer, cluster_.abort};
  supervisor::ThreadFaults thread_faults_;
  supervisor::Program* server_process_ = nullptr;
  std::uint64_t commands_ = 0;
  bool stop_requested_ = false;
  bool ready_ = false;
  bool was_ever_ready_ = false;
  std::string start_failure_;
  Instant earliest_start_{};
};

}  // namespace squall::scenarios
