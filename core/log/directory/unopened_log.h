// A log whose files this process has not read yet (docs/internals/log.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "core/base/types.h"
#include "core/log/manifest/manifest.h"

namespace squall::log {

// Invariant: until the log is loaded, its directory's manifest and checkpoints repeat these values, because they are the
// evidence of a loss.
struct UnopenedLog {
  DirectoryManifest::Entry listed;
  std::optional<Offset> recovery_point;
  std::optional<Offset> log_start;
  std::optional<Offset> high_watermark;
  bool is_touched = false;  // a load has begun, and may have changed its files
};

// Lets a broker give out producer ids before it has opened all logs. The directory's manifest has the highest id that its logs
// knew when it was written, or that the broker was about to give out.
struct ProducerIdBound {
  std::int64_t at_start = -1;
  std::int64_t given_out = -1;      // by this process
  std::size_t logs_max = SIZE_MAX;  // a directory with more logs stores the bound
  bool is_stored = false;           // a manifest may have it, so it must be kept up to date
  bool misses_logs = false;         // the start left logs unopened, and their manifest had no bound
};

}  // namespace squall::log
