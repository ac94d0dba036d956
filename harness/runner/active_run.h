// The parts of a run in progress. It passes server events and periodic samples to each part that needs them.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "harness/engine/faults/fault_scheduler.h"
#include "harness/engine/quiet_watch.h"
#include "harness/engine/run_driver.h"
#include "harness/engine/supervisor.h"
#include "harness/features/api/service/service_watch.h"
#include "harness/features/compaction/table_watch.h"
#include "harness/features/groups/coordinator_watch.h"
#include "harness/features/groups/group_watch.h"
#include "harness/features/replication/cluster_watch.h"
#include "harness/features/replication/gauges.h"
#include "harness/features/zookeeper/ensemble_watch.h"
#include "harness/features/zookeeper/migration_operator.h"
#include "harness/runner/abstract_state.h"
#include "log/topic_partition.h"

namespace squall::scenarios {

class LinkRun;

class ActiveRun {
 public:
  // Attaches to the target. All arguments must outlive the run.
  ActiveRun(const Scenario& scenario, Target& target, const RunnerOptions& run_options);
  // Shuts the target down.
  ~ActiveRun();
  ActiveRun(const ActiveRun&) = delete;
  ActiveRun& operator=(const ActiveRun&) = delete;

  [[nodiscard]] bool stopped() const { return driver.stopped(); }

  const RunnerOptions& options;
  RunContext context;
  RunDriver driver;
  Supervisor supervisor{context};
  FaultScheduler faults;
  GroupWatch groups{context};
  TableWatch tables{context};
  CoordinatorWatch coordinators{context};
  std::optional<ClusterWatch> cluster;    // if there are brokers, and the target has an inspector
  std::optional<EnsembleWatch> ensemble;  // likewise for ZooKeeper servers
  std::optional<MigrationOperator> migration;
  std::unique_ptr<LinkRun> link;  // null without a [link]
  QuietWatch quiet{context, [this] { return !faults.steps().idle() || (migration && migration->in_progress()); }};
  std::optional<ServiceWatch> service;  // from the start of the workloads to the stop of the cluster, if there is an inspector
  std::optional<Gauges> gauges;         // from the start of the workloads

  PartitionMap<std::string, std::optional<PartitionId>> tracked_partitions;  // those of declared topics and of groups
  bool is_set_up = false;
  bool under_faults = false;
  bool broke_on_event = false;
  std::vector<std::string> unmet_requirements;  // they make the run inconclusive
  std::optional<std::size_t> scenario_faults;   // the number of faults before the harness isolated a server itself

 private:
  void on_event(const runtime::ProductEvent& event);
  void on_source_event(const runtime::ProductEvent& event);
  void on_node_started(const runtime::ProductEvent& event);
  void on_log_damaged(const runtime::ProductEvent& event);
  void on_leader_elected(const runtime::ProductEvent& event);
  void on_log_cut(const runtime::ProductEvent& event);
  void sample();

  AbstractStates states_{context};
  std::uint64_t break_events_ = 0;
};

}  // namespace squall::scenarios
