// One cleaning pass over one log: maps the keys of the dirty section, then rewrites and swaps the segments, oldest first.
#pragma once

#include <cstdint>
#include <optional>

#include "core/base/random.h"
#include "core/log/cleaner/plan.h"
#include "core/log/cleaner/segment_io.h"
#include "core/runtime/metrics.h"

namespace squall::log {

struct PassOptions {
  CleanerIo io;
  std::uint64_t map_bytes_max = 0;
  std::int64_t load_factor_ppm = 0;
  runtime::Gauge& map_bytes;  // raised by the size of the offset map while the pass runs
};

struct PassResult {
  std::optional<CleaningError> error;  // groups that were swapped before it stay swapped
  Offset end;                          // of the clean section; after an error, the offset that the pass had reached
  std::uint64_t bytes_before = 0;
  std::uint64_t bytes_after = 0;
  std::int64_t records_removed = 0;
};

// Lets requests run. A plain yield is not enough: the Linux runtime runs many rounds of ready fibers before it polls its
// sockets.
void yield_to_requests(runtime::World& world);

// Whether a pass with this plan may continue. Does not wait.
[[nodiscard]] bool is_current(const CleaningPlan& plan, const LogState& log);

// At most one pass of a log runs at a time. It yields between batches, and never blocks appends or reads. May wait.
[[nodiscard]] PassResult run_pass(LogState& log, CleaningPlan plan, const PassOptions& options, Random& random);

}  // namespace squall::log
