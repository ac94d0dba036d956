// Keeps the cleaner and moves from filling a disk. They survive a full disk, but an append that meets it fails its directory.
#pragma once

#include <cstdint>
#include <string>

#include "core/runtime/world.h"

namespace squall::log {

inline constexpr std::uint64_t headroom_bytes = std::uint64_t{4} << 20U;

// Whether a copy that has written `written` bytes to `dir` may write `bytes` more. It looks at the disk once per MiB, so a
// small segment can still be cleaned on a nearly full disk. May wait.
[[nodiscard]] inline bool leaves_headroom(runtime::World& world, const std::string& dir, std::uint64_t written,
                                          std::uint64_t bytes) {
  constexpr std::uint64_t interval_bytes = std::uint64_t{1} << 20U;
  if (written / interval_bytes == (written + bytes) / interval_bytes) return true;
  const auto space = world.space(dir);
  return !space || space->usable_bytes >= bytes + headroom_bytes;
}

}  // namespace squall::log
