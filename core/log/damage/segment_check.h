// Checks every byte of a segment file: the CRCs, and the batch fields outside them (base offset, length, leader epoch, magic).
// The scrubber and `squall-broker verify` share it. It never writes.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "core/base/types.h"
#include "core/log/partition/leader_epochs.h"
#include "core/log/segment/batch_info.h"
#include "core/runtime/world.h"

namespace squall::log {

enum class FlawKind : std::uint8_t {
  bad_length,
  bad_magic,
  bad_crc,
  bad_offset,
  bad_leader_epoch,
  offsets_missing,
  bad_hash,
  read_error
};

[[nodiscard]] std::string_view to_string(FlawKind kind);

// The bytes [position, end_position) should hold the offsets [from, to). The kind describes the first batch.
struct SegmentFlaw {
  FlawKind kind = FlawKind::bad_crc;
  std::uint64_t position = 0;
  std::uint64_t end_position = 0;
  Offset from{0};
  std::optional<Offset> to;  // unknown at the end of the last segment
  bool operator==(const SegmentFlaw&) const = default;
};

struct SegmentBounds {
  std::uint64_t size = 0;
  Offset base{0};
  std::optional<Offset> next_base{};       // of the following segment
  std::optional<Offset> recovery_point{};  // a batch ends exactly there
  bool skips_read_errors = false;          // what the device cannot read becomes a flaw
};

struct SegmentCheck {
  std::vector<SegmentFlaw> flaws;
  // Offsets that are missing before the next segment. That is a flaw unless the log was compacted.
  std::optional<SegmentFlaw> gap;
  bool shows_compaction = false;  // offsets are missing between or inside intact batches
  Offset end{0};                  // after the last intact batch
  std::uint64_t batches = 0;      // intact ones
};

struct SegmentCheckHooks {
  std::function<void(std::uint64_t bytes)> on_read{};  // may wait, to limit the rate
  std::function<void(const BatchInfo&)> on_batch{};    // for each intact batch
  // For each intact batch of a transaction: a whole marker, or the header of a data batch. Must not wait.
  std::function<void(const protocol::RecordBatchView&)> on_transactional{};
};

// `epochs` may be empty. May wait.
[[nodiscard]] runtime::Result<SegmentCheck> check_segment_file(runtime::World& world, runtime::File& file,
                                                               const SegmentBounds& bounds, const LeaderEpochs& epochs,
                                                               const SegmentCheckHooks& hooks = {});

// Whether the checkpoint assigns the batch's offset to its epoch, or does not cover that offset.
[[nodiscard]] bool has_expected_epoch(const protocol::RecordBatchView& batch, const LeaderEpochs& epochs);

}  // namespace squall::log
