// The changes that compaction may make to a log, and those that it must make.
#pragma once

#include "sim/components/framework/component.h"
#include "sim/components/log/log_model.h"

namespace squall::components::log_search {

struct CleaningLimits {
  std::int64_t end = 0;  // of the cleanable offsets
  Range now_ms{};
  std::int64_t delete_retention_ms = 0;
  std::int64_t min_lag_ms = 0;
  std::int64_t peer_cleaned_end = never;
  std::int64_t removed_end = never;  // of the stored history, by which followers detect missed tombstones and markers
};

// Compares `stored` with the log before at most one pass, in the offsets [window.least, window.most).
// Returns the end of the records and markers that justify the removals.
std::int64_t check_cleaning(ComponentRun& run, const LogModel& before, std::span<const Batch> stored, Range window,
                            const CleaningLimits& limits);

// No later pass maps the keys below the cleaner checkpoint, so each has at most one record there.
void check_clean_section(ComponentRun& run, const LogModel& model, std::int64_t checkpoint);

// The cleaner has nothing left to do below `limits.end`, and has made a pass since `limits.now_ms.least`.
void check_fully_cleaned(ComponentRun& run, const LogModel& model, const CleaningLimits& limits, bool has_made_pass);

}  // namespace squall::components::log_search
