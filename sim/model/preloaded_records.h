// The records that a partition has before the workloads start. All partitions of a topic have the same.
//
// Every batch has the same values, so that its CRC can be computed without generating them. A value's tag names the topic and
// the position in the batch, and the batch's timestamp identifies the batch.
#pragma once

#include <cstdint>

#include "core/base/uint128.h"
#include "sim/model/payload.h"

namespace squall::scenarios {

inline constexpr std::uint16_t preload_workload = UINT16_MAX - 2;
// In the history, this client has sent each of these records, with its offset as the sequence.
inline constexpr std::uint16_t preload_client = UINT16_MAX;

// The key of a record on a compacted topic, stored in 8 bytes. It is unique, and no workload writes a key with the top bit.
[[nodiscard]] constexpr std::uint64_t preloaded_key(std::int64_t batch, std::int64_t index_in_batch) {
  return std::uint64_t{1} << 63 | static_cast<std::uint64_t>(batch) << 16 | static_cast<std::uint64_t>(index_in_batch);
}

[[nodiscard]] inline bool is_preloaded_value(ByteView value) {
  const std::optional<RecordTag> tag = read_payload_tag(value);
  return tag && tag->workload == preload_workload;
}

// The offsets [from, end), which a log has as unchanged preloaded batches.
struct PreloadedRange {
  std::int64_t from = 0;
  std::int64_t end = 0;
};

struct PreloadedRecords {
  std::uint32_t topic = 0;  // index in the plan
  std::int64_t batches = 0;
  std::int64_t batch_records = 1;
  std::int64_t first_ms = 0;
  std::int64_t span_ms = 0;
  std::int64_t batch_bytes = 0;
  bool has_keys = false;

  [[nodiscard]] std::int64_t end() const { return batches * batch_records; }
  // Requires 0 <= offset < end().
  [[nodiscard]] std::int64_t timestamp_ms(std::int64_t offset) const {
    return first_ms +
           static_cast<std::int64_t>(static_cast<uint128>(span_ms) * static_cast<uint128>(offset / batch_records + 1) /
                                     static_cast<uint128>(batches));
  }
  [[nodiscard]] RecordTag stored_tag(std::int64_t offset) const {
    return {.workload = preload_workload,
            .client = preload_client,
            .partition = topic,
            .sequence = static_cast<std::uint64_t>(offset % batch_records)};
  }
};

}  // namespace squall::scenarios
