// What consumers of the classic protocol say to each other, read and written by the coordinator: where both protocols meet it
// stands in for their leader.
#pragma once

#include <optional>
#include <vector>

#include "broker/groups/core/classic_group.h"
#include "broker/groups/core/partition_set.h"
#include "broker/groups/core/types.h"
#include "core/protocol/messages/consumer_protocol.h"

namespace squall::broker {

struct ConsumerSubscription {
  std::int16_t version = 0;  // that the member understands
  protocol::ConsumerProtocolSubscription content;
};
// Nothing if it is none.
[[nodiscard]] std::optional<ConsumerSubscription> read_subscription(const ByteBuffer& metadata);

// Those that exist now. Nothing if `assignment` is none; an empty one is that of a member that has not got any.
[[nodiscard]] std::optional<PartitionSet> read_assignment(const GroupTopics& topics, const ByteBuffer& assignment);
[[nodiscard]] ByteBuffer write_assignment(const GroupTopics& topics, const PartitionSet& partitions, std::int16_t version);

// Partitions by the names of their topics, as these messages have them.
template <class Topic>
[[nodiscard]] PartitionSet partitions_by_name(const GroupTopics& known, const std::vector<Topic>& topics) {
  PartitionSet set;
  for (const Topic& topic : topics) {
    const auto found = known.find(topic.topic);
    if (!found) continue;
    for (const std::int32_t index : topic.partitions) set.push_back({found->id, index});
  }
  std::ranges::sort(set);
  set.erase(std::ranges::unique(set).begin(), set.end());
  return set;
}

}  // namespace squall::broker
