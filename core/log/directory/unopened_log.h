// A log whose files this process has not read yet (docs/internals/log.md).
#pragma once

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

}  // namespace squall::log
