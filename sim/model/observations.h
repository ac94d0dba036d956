// What clients report about records.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "core/base/time.h"
#include "sim/model/history.h"
#include "sim/model/payload.h"

namespace squall::scenarios {

// One acknowledged batch: `count` records of one client with consecutive sequences, at `base_offset` and on.
struct AckedBatch {
  PartitionId partition = 0;
  ClientId client = 0;
  std::uint64_t first_sequence = 0;
  std::uint32_t count = 0;
  std::int64_t base_offset = 0;
  Instant sent;        // when the first of them was handed to the producer
  Instant at;          // when the answer was there
  bool probe = false;  // no workload's, but of the run itself
};

enum class TagState : std::uint8_t {
  intact,
  damaged,  // not the bytes that any workload wrote
  outside,  // likewise, but a client outside the harness may have written them
};

struct ObservedRecord {
  std::int64_t offset = 0;
  std::int64_t timestamp_ms = 0;
  RecordTag tag;
  TagState state = TagState::intact;
  bool foreign = false;  // its tag names something that does not exist
};

// The number of records at the start that differ only in their timestamps and their consecutive offsets and sequences.
[[nodiscard]] inline std::size_t consecutive_records(std::span<const ObservedRecord> records) {
  const auto last = std::ranges::adjacent_find(records, [](const ObservedRecord& one, const ObservedRecord& next) {
    return next.offset != one.offset + 1 || next.tag.sequence != one.tag.sequence + 1 || next.tag.client != one.tag.client ||
           next.state != one.state || next.foreign != one.foreign;
  });
  return last == records.end() ? records.size() : static_cast<std::size_t>(last - records.begin()) + 1;
}

// What one reader remembers between batches of one partition; void after a seek.
struct ReadSession {
  std::int64_t position = -1;        // the next offset it must see; -1: any
  std::int64_t high_watermark = -1;  // of the last response
  std::int64_t log_start = -1;
  Instant begun{};  // when the records before `position` were asked for
  struct Last {
    ClientId client;
    std::uint64_t sequence;
    Instant begun;
  };
  std::vector<Last> last;  // the last record of each client
};

struct ReadBatch {
  PartitionId partition = 0;
  std::span<const ObservedRecord> records;
  ReadSession* session = nullptr;
  Instant begun;  // when it was asked for
  Instant at;
  std::int64_t high_watermark = -1;  // -1: not told
  std::int64_t log_start = -1;
  bool create_time = true;  // the topic keeps the producer's timestamps
  bool sweep = false;       // the reading of everything after the heal
};

// One answer of ListOffsets to a timestamp, and where the log began before and after it.
struct TimeLookup {
  PartitionId partition = 0;
  std::int64_t wanted_ms = 0;
  std::int64_t offset = -1;  // the answer; -1: no record is that young
  std::int64_t timestamp_ms = -1;
  std::int64_t start_before = 0;  // asked before it
  std::int64_t start_after = 0;   // asked after it: what lies below may have been deleted meanwhile
  Instant begun{};
  Instant at{};
  bool create_time = true;                // the topic keeps the producer's timestamps
  std::int32_t leader_epoch = INT32_MAX;  // of the broker that responded
  bool one_leader = true;                 // the same leader returned both log starts; another leader's may be higher or lower
};

// A consumer whose position was outside the log, and where the log began when it looked.
struct ThrownOut {
  PartitionId partition = 0;
  std::int64_t position = -1;  // after what it had read; -1: it had read nothing since it was placed
  std::int64_t log_start = -1;
  Instant begun{};  // when what it read last was asked for
  Instant at{};
  std::string_view node{};
};

}  // namespace squall::scenarios
