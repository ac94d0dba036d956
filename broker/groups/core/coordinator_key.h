// Which partition of `__consumer_offsets` a group belongs to: the same as in Kafka, so that either can take over from the
// other.
#pragma once

#include <cstdint>
#include <string_view>

#include "core/protocol/internal_topics.h"

namespace squall::broker {

using protocol::offsets_topic_name;

// abs(hashCode) % partitions, where hashCode is that of a Java string: over its UTF-16 code units. What is not UTF-8 counts as
// Java's decoder would have it, a replacement character for each bad byte. `partitions` > 0.
[[nodiscard]] std::int32_t coordinator_partition(std::string_view group, std::int32_t partitions);

}  // namespace squall::broker
