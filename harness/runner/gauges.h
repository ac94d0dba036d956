// Reads what a run is worth to its users while virtual time passes. It only looks: no event, no draw, nothing that a trace has.
#pragma once

#include <cstdint>

#include "harness/context/context.h"
#include "harness/context/series.h"
#include "harness/runner/group_watch.h"
#include "harness/runner/partition_health.h"

namespace squall::scenarios {

class Gauges {
 public:
  // The workloads begin now.
  Gauges(RunContext& run, const GroupWatch& groups);
  // About every hundred virtual milliseconds.
  void sample();

  [[nodiscard]] const SeriesSet& series() const { return series_; }
  [[nodiscard]] SeriesSet& series() { return series_; }
  // How long partitions were without a leader that serves.
  [[nodiscard]] Histogram without_leader() const { return health_.gaps(); }

 private:
  void look_at_partitions();

  RunContext& run_;
  const GroupWatch& groups_;
  PartitionHealth health_;
  SeriesSet series_;
  std::uint64_t acknowledged_ = 0;
};

}  // namespace squall::scenarios
