// Restores segment files that were deleted or replaced while the broker had them open. The open file still has every record,
// so this needs no other replica.
#pragma once

#include <cstdint>

#include "core/log/log.h"

namespace squall::log {

struct RelinkResult {
  std::uint64_t found = 0;
  std::uint64_t restored = 0;
};

// Copies each such segment back to its path, and emits `log-damaged` and `log-repaired`. A file that has taken the path is
// kept as `<segment>.log.replaced`. May wait.
[[nodiscard]] RelinkResult relink_segments(Log& log);

}  // namespace squall::log
