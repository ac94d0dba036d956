// Keeps repairs from filling a disk. The functions that read the free space may wait.
#pragma once

#include <algorithm>
#include <cstdint>

#include "core/log/directory/headroom.h"
#include "core/log/partition/log_state.h"

namespace squall::log {

// The size of the segment without its damage, as far as that is known.
[[nodiscard]] inline std::uint64_t repaired_bytes(const Segment& segment) {
  return std::max(segment.size(), segment.integrity.recorded_size.value_or(0));
}

[[nodiscard]] inline std::uint64_t repaired_bytes(const LogState& log) {
  std::uint64_t bytes = 0;
  for (const auto& segment : log.segments) bytes += repaired_bytes(*segment);
  return bytes;
}

// By how much the repair makes the log grow.
[[nodiscard]] inline std::uint64_t missing_bytes(const LogState& log) {
  std::uint64_t bytes = 0;
  for (const auto& segment : log.segments) bytes += repaired_bytes(*segment) - segment->size();
  return bytes;
}

// Whether `bytes` more would leave space for the appends of all logs on the disk. A longer copy must leave more.
[[nodiscard]] inline bool has_room_for_repair(const LogState& log, std::uint64_t bytes) {
  const auto space = log.world.space(log.dir->path());
  return !space || space->usable_bytes >= bytes + headroom_bytes + std::min(bytes, space->total_bytes / 20);
}

}  // namespace squall::log
