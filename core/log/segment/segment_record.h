// What a segment should contain, and how far this process has confirmed that.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "core/base/types.h"

namespace squall::log {

// The values are unknown for files of another program, until they have been read whole.
struct SegmentChecksums {
  std::optional<std::uint64_t> hash{};  // the sum of `batch_hash` over all batches
  // CRC-32C of each index file. A missing transaction index is empty.
  std::optional<std::uint32_t> offsets{};
  std::optional<std::uint32_t> times{};
  std::optional<std::uint32_t> transactions{};
  // The CRC of the first batch. It tells the file from an intact one of another log, without reading all of it.
  std::optional<std::uint32_t> first_batch{};
  bool operator==(const SegmentChecksums&) const = default;
};

// The recorded size of a segment that was lost before a manifest listed it. No file of batches has this size.
inline constexpr std::uint64_t unknown_segment_size = 1;

// A segment's entry in the manifest.
struct SegmentRecord {
  Offset base{0};
  Offset end{0};  // the base offset of the next segment, or the log end
  std::uint64_t size = 0;
  SegmentChecksums checksums{};
  bool operator==(const SegmentRecord&) const = default;
};

enum class SegmentTrust : std::uint8_t {
  verified,    // this process has written or checked all of it
  unverified,  // each range is checked at its first read
  damaged,     // each read is checked, and returns only intact batches whose offsets are certain
};

struct SegmentPoint {
  std::uint64_t position = 0;
  Offset offset{0};
  bool operator==(const SegmentPoint&) const = default;
};

// Intact batches with consecutive offsets.
struct BatchRun {
  SegmentPoint from{};
  SegmentPoint to{};
};

struct SegmentIntegrity {
  SegmentChecksums checksums{.hash = 0};
  SegmentTrust trust = SegmentTrust::verified;
  bool is_wholly_untrusted = false;              // it is damaged, and its intact batches may not belong to this log
  bool is_emptied = false;                       // another program has truncated the open file to nothing
  bool is_first_batch_checked = false;           // see `is_foreign_file`
  bool is_recorded = false;                      // a manifest has listed it as closed
  std::optional<std::uint64_t> recorded_size{};  // if the file has another size
  // The parts of an unverified segment that need no check.
  BatchRun checked{};
  std::optional<SegmentPoint> appended_from{};
  std::uint64_t checkpointed_size = 0;  // see recovery_checkpoint.h
  // The ranges of a damaged segment that may be served (Examination::certain). Null until it is examined.
  std::shared_ptr<const std::vector<BatchRun>> certain{};
};

}  // namespace squall::log
