// The runner's part of the table workloads: it tells the checks what the faults permit, and ends each table with a check of the
// cleaner's progress and a final restore.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "harness/engine/run_driver.h"

namespace squall::scenarios {

class TableWatch {
 public:
  explicit TableWatch(RunContext& run) : run_{run} {}

  // Call once the topics exist.
  void start();
  // Call about every 100 ms.
  void sample();
  // Call after the workloads have ended.
  void finish(RunDriver& driver);

 private:
  struct Watched {
    const WorkloadPlan* workload = nullptr;
    PartitionId id = 0;
    std::int32_t partition_epoch = -1;
  };
  struct Goal;

  [[nodiscard]] std::optional<Goal> goal_of(const WorkloadPlan& workload) const;
  // Describes a record below `goal.end` that a replica should have dropped by now.
  [[nodiscard]] std::optional<std::string> find_garbage(PartitionId id, Goal& goal) const;
  void await_compaction(RunDriver& driver, const Watched& table);
  void restore_finally(RunDriver& driver, const Watched& table);

  RunContext& run_;
  std::vector<Watched> partitions_;
};

}  // namespace squall::scenarios
