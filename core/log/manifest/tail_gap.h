// Gaps between the flushed segments that a log's manifest does not list yet.
#pragma once

#include <cstdint>

#include "core/base/types.h"

namespace squall::log {

// A new segment starts at the log end, unless its offsets would not fit in 31 bits. Only compaction leaves smaller gaps.
[[nodiscard]] inline bool is_lost_tail_range(Offset from, Offset to, Offset compacted_end) {
  constexpr std::int64_t span_max = std::int64_t{1} << 30U;
  return from < to && to - from < span_max && to > compacted_end;
}

}  // namespace squall::log
