// The metadata of one segment in remote storage (KIP-405). Pure data.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <vector>

#include "core/base/types.h"
#include "core/base/uuid.h"
#include "core/log/log.h"

namespace squall::broker {

struct RemotePartitionId {
  Uuid topic_id;
  std::int32_t partition = 0;
  std::string topic;
  auto operator<=>(const RemotePartitionId&) const = default;
};

// The values are Kafka's.
enum class RemoteSegmentState : std::uint8_t { copy_started = 0, copy_finished = 1, delete_started = 2, delete_finished = 3 };

struct RemoteSegment {
  Uuid id;  // new for each attempt to upload, so an object is never overwritten with other bytes
  Offset start_offset{0};
  Offset end_offset{0};  // exclusive
  std::int64_t max_timestamp_ms = -1;
  std::int64_t created_ms = 0;
  std::uint64_t size_bytes = 0;           // of the data object
  std::vector<log::EpochStart> epochs{};  // rising, not empty; the first may begin after `start_offset`
  bool has_aborted_transactions = false;  // it holds an abort marker
  NodeId broker = no_node;                // the uploader
  LeaderEpoch leader_epoch = no_epoch;    // of the uploader
  Offset metadata_offset{0};              // the end of the uploader's metadata image, which had the topic
  RemoteSegmentState state = RemoteSegmentState::copy_started;
  bool is_damaged = false;  // a leader found one of its objects missing or corrupt
  bool operator==(const RemoteSegment&) const = default;
};

// Whether there are epochs, they and their start offsets rise, and all begin below `end`.
[[nodiscard]] bool are_valid_epochs(const std::vector<log::EpochStart>& epochs, Offset end);

}  // namespace squall::broker
