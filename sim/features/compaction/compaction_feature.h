// The table workloads. Each table ends with a check of the cleaner's progress and a final restore.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sim/engine/run_driver.h"
#include "sim/features/compaction/table_clients.h"

namespace squall::scenarios {

class ClusterRun;

class CompactionFeature {
 public:
  CompactionFeature(ClusterRun& run, ImpactMeter& impact, HistoryChecks& records);

 private:
  struct Watched {
    const WorkloadPlan* workload = nullptr;
    PartitionId id = 0;
  };
  struct Goal;

  void start(ClusterRun& run);
  void finish();
  void add_impact(Impact& total) const;
  [[nodiscard]] std::optional<Goal> goal_of(const WorkloadPlan& workload) const;
  // Describes a record below `goal.end` that a replica should have dropped by now.
  [[nodiscard]] std::optional<std::string> find_garbage(PartitionId id, Goal& goal) const;
  void await_compaction(const Watched& table);
  void restore_finally(const Watched& table);

  Cluster& cluster_;
  ClusterModel& model_;
  RunDriver& driver_;
  TableChecks checks_;
  TableClients clients_;
  std::vector<Watched> partitions_;
};

}  // namespace squall::scenarios
