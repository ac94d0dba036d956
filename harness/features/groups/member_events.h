// The events that a group member emits, for fault triggers and the event chain of `squall shrink`.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "client/group_consumer.h"
#include "runtime/world.h"

namespace squall::scenarios {

// These emit nothing for an empty list.
void emit_assigned(runtime::World& world, std::string_view group, std::int32_t generation,
                   std::span<const client::TopicPartition> partitions);
// `lost`: the member found out that it no longer owns the partitions, instead of releasing them in a rebalance.
void emit_revoked(runtime::World& world, std::string_view group, std::span<const client::TopicPartition> partitions, bool lost);
void emit_committed(runtime::World& world, std::string_view group, std::int32_t generation,
                    std::span<const client::GroupOffset> offsets);

}  // namespace squall::scenarios
