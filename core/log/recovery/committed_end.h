// The evidence that a crash has removed committed records from the end of a log.
#pragma once

#include "core/base/types.h"

namespace squall::log {

class Log;

// The high watermark. Until `report_unflushed_loss`, it is the checkpointed one if the start found fewer records.
[[nodiscard]] Offset known_committed_end(const Log& log);

}  // namespace squall::log
