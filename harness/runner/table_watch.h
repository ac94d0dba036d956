// The runner's part of the table workloads: it tells the checks what the faults permit, and ends each table with a check of the
// cleaner's progress and a final restore.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "harness/runner/run_driver.h"
#include "runtime/product_event.h"

namespace squall::scenarios {

class TableWatch {
 public:
  explicit TableWatch(RunContext& run) : run_{run} {}

  // Call once the topics exist.
  void start();
  void event(const runtime::ProductEvent& event);
  // Call about every 100 ms.
  void sample();
  // Call after the workloads have ended.
  void finish(RunDriver& driver);

 private:
  struct Watched {
    const WorkloadPlan* workload = nullptr;
    PartitionId id = 0;
    std::string log;  // its directory name
    std::int32_t partition_epoch = -1;
    bool has_peers = false;
    std::int64_t committed = 0;      // the highest high watermark of any replica
    std::int64_t cleaned_below = 0;  // no cleaner has changed a record at or above this offset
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
