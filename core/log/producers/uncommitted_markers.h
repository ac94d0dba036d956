// A transaction is unstable until the high watermark passes its marker. A producer snapshot lists only open transactions, so
// the ended ones are read from the segments.
#pragma once

#include "core/log/segment/batch_scanner.h"

namespace squall::log {

struct LogState;

// `log.producers` was just loaded from a snapshot. Adds the transactions whose markers are between the high watermark and that
// snapshot, and changes no producer. May wait.
SegmentResult<void> restore_uncommitted_markers(LogState& log);

}  // namespace squall::log
