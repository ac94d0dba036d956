#include "core/log/recovery/committed_end.h"

#include "core/log/log.h"
#include "core/log/partition/log_state.h"

namespace squall::log {

Offset known_committed_end(const Log& log) {
  const Offset former_end = log.state().unflushed_end;
  // One offset more than the log has may stand for a torn write, which need not have been committed.
  return former_end > log.log_end_offset() + 1 ? former_end : log.high_watermark();
}

}  // namespace squall::log
