// Records in a known order: a partition, a file, or the output of one process.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/time.h"
#include "sim/features/applications/keys/record_field.h"
#include "sim/record/input_fate.h"

namespace squall::scenarios {

enum class StreamRecordState : std::uint8_t {
  committed,
  aborted,
  open,       // its transaction has not ended
  lost,       // it was committed, and then the log was truncated
  uncertain,  // a torn line, or a part of a binary file: it shows that a result exists, but not how often or in which order
};

struct StreamRecord {
  UserRecord content{};
  std::optional<Instant> at{};
  StreamRecordState state = StreamRecordState::committed;
  bool fits_no_schema = false;  // its key or value should have a schema, but is still in bytes
};

// The committed offsets [from, to) were removed from the end of a log.
struct StreamTruncation {
  Instant at{};
  std::int64_t from = 0;
  std::int64_t to = 0;
};

// Marks a record of the step `bad_input` that is no valid input. Its value is the kind.
inline constexpr std::string_view bad_input_header = "squall-bad-input";
[[nodiscard]] inline bool is_bad_input(const UserRecord& record) {
  return std::ranges::any_of(record.headers, [](const auto& one) { return one.first == bad_input_header; });
}

struct RecordStream {
  std::string name{};           // a topic, a file, a command or a replica
  std::int32_t partition = -1;  // -1: the records are lines
  std::vector<StreamRecord> records{};
  std::vector<StreamTruncation> truncations{};
  bool is_widened = false;                 // partitions were added to its topic
  std::int64_t late_from = INT64_MAX;      // the first offset or line written after the run began to wait for results
  std::vector<std::int64_t> late_lines{};  // the same for a command, which may print its lines in any order
  bool has_requests = false;               // the records are HTTP requests
  std::vector<ServiceCall> calls{};        // one for each record, if they are a service's calls
  std::vector<ServiceCall> refusals{};     // the connections to that service that could not be opened

  [[nodiscard]] bool is_partition() const { return partition >= 0; }
};
using RecordStreams = std::vector<RecordStream>;

}  // namespace squall::scenarios
