// The leaders and offsets of the topic under load.
#pragma once

#include <cstdint>
#include <vector>

#include "tests/benchmarks/load/options.h"

namespace squall::kafka_load {

struct Partition {
  std::int32_t index = 0;
  std::int32_t leader_port = 0;
  std::int64_t start_offset = 0;
  std::int64_t end_offset = 0;  // a producer adds the acknowledged records
  std::int64_t connections = 0;
};

// All partitions, by index. Waits until their leaders serve them.
[[nodiscard]] std::vector<Partition> describe_topic(const Options& options);

// Fails the program unless each leader reports the partition's `end_offset`.
void verify_end_offsets(const Options& options, const std::vector<Partition>& partitions);

// The partitions of each connection, which all have the same leader. Sets Partition::connections.
[[nodiscard]] std::vector<std::vector<Partition*>> assign_partitions(std::vector<Partition>& partitions,
                                                                     std::size_t connections);

}  // namespace squall::kafka_load
