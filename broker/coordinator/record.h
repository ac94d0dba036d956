// The types that a coordinator's state machine shares with its shard. Pure cores may include this file.
#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"

namespace squall::broker {

// A record of an internal topic. Without a value it is a tombstone.
struct CoordinatorRecord {
  ByteBuffer key;
  std::optional<ByteBuffer> value;
};

// The number of records that a state machine has written. Everything that it was loaded from counts as the first.
using CoordinatorPosition = std::uint64_t;
inline constexpr CoordinatorPosition loaded_position = 1;

// Identifies a request until its response; never reused by a shard.
using CoordinatorRequestId = std::uint64_t;

}  // namespace squall::broker
