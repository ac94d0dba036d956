#include "broker/groups/core/consumer_protocol.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/protocol/framing.h"

namespace squall::broker {

std::optional<ConsumerSubscription> read_subscription(const ByteBuffer& metadata) {
  ConsumerSubscription subscription;
  protocol::Reader reader{metadata};
  if (metadata.size() < 2 || !protocol::decode_versioned(reader, subscription.content)) return std::nullopt;
  subscription.version = std::min(load_be<std::int16_t>(metadata.data()), protocol::ConsumerProtocolSubscription::version_max);
  return subscription;
}

std::optional<PartitionSet> read_assignment(const GroupTopics& topics, const ByteBuffer& assignment) {
  if (assignment.empty()) return PartitionSet{};
  protocol::Reader reader{assignment};
  protocol::ConsumerProtocolAssignment content;
  if (!protocol::decode_versioned(reader, content)) return std::nullopt;
  return partitions_by_name(topics, content.assigned_partitions);
}

ByteBuffer write_assignment(const GroupTopics& topics, const PartitionSet& partitions, std::int16_t version) {
  protocol::ConsumerProtocolAssignment content;
  Uuid last;
  bool named = false;
  for (const GroupPartition& partition : partitions) {
    if (content.assigned_partitions.empty() || partition.topic != last) {
      const auto name = topics.name_of(partition.topic);
      last = partition.topic;
      named = name.has_value();
      if (named) content.assigned_partitions.emplace_back().topic = *name;
    }
    if (named) content.assigned_partitions.back().partitions.push_back(partition.index);
  }
  ByteBuffer bytes;
  protocol::Writer writer{bytes};
  const bool written = protocol::encode_versioned(writer, version, content).has_value();
  SQUALL_ASSERT(written, "names of topics can be written");
  writer.finish();
  return bytes;
}

}  // namespace squall::broker
