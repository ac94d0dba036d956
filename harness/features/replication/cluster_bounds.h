// The bounds of `[expect]` on replication, rebuilds and resources. A breach fails the run.
#pragma once

#include "harness/features/replication/partition_health.h"
#include "harness/features/replication/rebuild_meter.h"

namespace squall::scenarios {

// These two return whether a bounded time is still running, so that its bound is undecided.
bool check_replication_bounds(RunContext& run, const PartitionHealth& health);
bool check_rebuild_bound(RunContext& run, const RebuildMeter& rebuilds);
void check_resource_bounds(RunContext& run, const std::vector<ResourcePeaks>& brokers);

}  // namespace squall::scenarios
