// The last steps of opening a log: the check of its gaps, and the commit of what recovery has found (docs/internals/log.md).
#pragma once

#include <optional>

#include "core/base/types.h"

namespace squall::log {

class Log;
struct LogState;

// Lists the gaps that recovery has found as damage, unless compaction explains them, and commits the log. It must have its
// topic's configuration. On a full disk the log stays readable, and its first append repeats the commit. May wait.
void finish_opening(LogState& log);

// A compacted log that ends after a gap may have copied the gap from its leader, or have a corrupt base offset there. In the
// metadata log it is always corrupt. The first call returns the offset from which the batches are in doubt.
[[nodiscard]] std::optional<Offset> take_doubtful_tail(Log& log);

}  // namespace squall::log
