// Which part of a log may be cleaned, and whether that is due.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "core/log/log.h"
#include "core/log/segment/segment.h"

namespace squall::log {

struct SourceSegment {
  std::shared_ptr<Segment> segment;
  Offset end;  // the base offset of the next segment
};

struct CleaningPlan {
  std::vector<SourceSegment> sources;  // from the log's first segment; not empty
  Offset first_dirty;
  std::int64_t dirty_ratio_ppm = 0;
  std::uint64_t truncations = 0;  // of the log, when the sources were chosen
  LogConfigRef config;
  std::optional<SegmentError> age_error = std::nullopt;  // a source may be within the minimum lag, so the pass must fail
};

// Whether the log is compacted, intact, and neither paused nor being moved.
[[nodiscard]] bool is_cleanable(const LogState& log);
// Nothing unless the dirty ratio, the maximum lag or another replica's progress or request calls for a pass. May wait.
[[nodiscard]] std::optional<CleaningPlan> plan_cleaning(LogState& log);
// Rolls the active segment if its first batch is older than the maximum lag, or another replica waits for its cleaning. May
// wait.
void roll_if_overdue(Log& log);
// The size limit of a merged segment.
[[nodiscard]] std::uint64_t group_bytes_max(const LogConfig& config);
// How many of the first `sources` are merged into one segment: at least one.
[[nodiscard]] std::size_t group_size(std::span<const SourceSegment> sources, const LogConfig& config);
// The share of `buffer_bytes` that the offset map may take. The rest is for the pass's indexes, records and stack.
[[nodiscard]] std::uint64_t offset_map_budget(const CleaningPlan& plan, std::uint64_t buffer_bytes);

}  // namespace squall::log
