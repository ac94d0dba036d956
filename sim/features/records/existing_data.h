// The data that topics have before the workloads start (the key `preload`).
#pragma once

#include <expected>

#include "sim/engine/cluster.h"
#include "sim/model/history.h"

namespace squall::scenarios {

class ClusterRun;
class ImpactMeter;

// The brokers are shut down, get the files, and load them as after any restart. They upload a tiered topic themselves.
[[nodiscard]] std::expected<void, LanguageError> preload_topics(ClusterRun& run, ImpactMeter& impact);
// Compares the leaders' files with the preloaded batches. The final read skips most of those that are unchanged.
void verify_preloaded_files(const Cluster& cluster, History& history);
// The offset after the preloaded records that the partition still has. No workload's record is below it.
[[nodiscard]] Offset existing_data_end(const Cluster& cluster, const PartitionHistory& history);

}  // namespace squall::scenarios
