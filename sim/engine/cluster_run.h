// Owns the engine's parts for one cluster. Only the phases and the top class of each feature see it; that class hands each of
// its own parts the few collaborators that it uses.
#pragma once

#include <functional>

#include "sim/engine/cluster.h"
#include "sim/engine/faults/fault_scheduler.h"
#include "sim/engine/hooks.h"
#include "sim/engine/quiet_watch.h"
#include "sim/engine/run_driver.h"
#include "sim/engine/supervisor.h"
#include "sim/model/cluster_model.h"
#include "sim/verdict/check_list.h"

namespace squall::scenarios {

class ClusterRun {
 public:
  // All references must outlive the run.
  ClusterRun(Target& target, const Scenario& scenario, Plan plan, RunState& state);

  // Call once, when the features have registered their hooks.
  void attach();
  // Starts the workloads. A standby becomes an ordinary cluster.
  void start_clients();
  // A standby skips the stages that need its clients or write to its topics.
  void run_stage(RunStage stage) const;
  // Call after each step of the driver.
  void sample();
  [[nodiscard]] bool stopped() const { return driver.stopped(); }

  Cluster cluster;
  CheckList checks{[this] { return cluster.now(); }};
  ClusterModel model{cluster.plan, checks};
  RunDriver driver;
  Hooks hooks{[this] { return stopped(); }};
  Supervisor supervisor{cluster, model, checks};
  FaultScheduler faults{cluster, model, checks};
  bool is_set_up = false;
  bool under_faults = false;

  // Optional; set them before `attach`.
  std::function<broker::GroupObserver*(NodeIndex)> observe_groups;  // for each new process of a broker
  std::function<void(NodeIndex)> on_disk_filled;
  std::function<bool()> is_load_over;  // ends the fault phase before `run.duration`

 private:
  void on_event(const runtime::ProductEvent& event);
  void update_model(const runtime::ProductEvent& event);
  void update_partition(const runtime::ProductEvent& event);

  RunState& state_;
  QuietWatch quiet_;
};

}  // namespace squall::scenarios
