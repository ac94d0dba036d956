// The types that a coordinator's state machine shares with its shard. Pure cores may include this file.
#pragma once

#include <cstdint>
#include <optional>

#include "core/base/bytes.h"
#include "core/base/types.h"

namespace squall::broker {

// A record of an internal topic. Without a value it is a tombstone.
struct CoordinatorRecord {
  ByteBuffer key;
  std::optional<ByteBuffer> value;
};

// The transaction that the records of one step belong to.
struct RecordTransaction {
  ProducerId producer_id = no_producer;
  ProducerEpoch producer_epoch{-1};
  bool is_marker = false;  // the step's only record is the control record that ends the transaction
};

// The number of records that a state machine has written. Everything that it was loaded from counts as the first.
using CoordinatorPosition = std::uint64_t;
inline constexpr CoordinatorPosition loaded_position = 1;

// Identifies a request until its response; never reused by a shard.
using CoordinatorRequestId = std::uint64_t;

}  // namespace squall::broker
