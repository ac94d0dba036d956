// What the node keeps in memory, for `World::declare_holdings`.
#include <iterator>

#include "broker/monitoring/collectors.h"

namespace squall::broker {

runtime::Holdings count_holdings(const MonitoredNode& node) {
  using enum runtime::Held;
  runtime::Holdings held;
  held[connection] = node.metrics.connections->value;
  held[request_byte] = node.metrics.request_memory->value;
  for (const auto& [name, topic] : node.applied.image().topics) held[partition] += std::ssize(topic->partitions);
  if (!node.config.is_broker) return held;
  for (const PartitionRef& one : node.partitions.is_loaded() ? node.partitions.table().all() : std::vector<PartitionRef>{}) {
    if (!one->online()) continue;
    ++held[replica];
    held[segment] += static_cast<std::int64_t>(one->log().segment_count());
    held[producer] += std::ssize(one->log().producers().producers());
  }
  node.groups.for_each([&held](const GroupCoordinator::Group& one) {
    ++held[group];
    held[member] += one.consumer ? std::ssize(one.consumer->members) : std::ssize(one.classic.members);
    for (const auto& [topic, partitions] : one.offsets) held[offset] += std::ssize(partitions);
  });
  return held;
}

}  // namespace squall::broker
