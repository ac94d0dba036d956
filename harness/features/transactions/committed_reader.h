// Reports the results of a read_committed consumer to the transaction checks.
#pragma once

#include <map>
#include <span>
#include <string>

#include "client/consumer.h"
#include "harness/engine/context.h"

namespace squall::scenarios {

class CommittedReads;

// For each partition, the offset after the last record that was reported; absent after a seek.
using ReadPositions = std::map<client::TopicPartition, std::int64_t>;

[[nodiscard]] PartitionId history_id(RunContext& run, const client::TopicPartition& partition);
[[nodiscard]] std::vector<client::TopicPartition> partitions_of_topic(const Plan& plan, const std::string& topic);
// Whether a workload wrote the record, not the run's own probe.
[[nodiscard]] bool is_workload_record(const client::ConsumedRecord& record);

void report_committed(RunContext& run, std::span<const client::ConsumedRecord> records, ReadPositions& positions, bool is_final,
                      CommittedReads* reads = nullptr);

// Reads the workload's topic from its start, until the fiber is cancelled.
void read_committed_forever(RunContext& run, const ClientNode& node, runtime::World& world);

}  // namespace squall::scenarios
