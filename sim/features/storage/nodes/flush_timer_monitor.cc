#include "sim/features/storage/nodes/flush_timer_monitor.h"

namespace squall::scenarios {

void FlushTimerMonitor::appended(const AppendedLog& log) {
  constexpr std::int64_t day_ms = 86'400'000;
  if (flush_ms_ != log.flush_ms || log.flush_ms > day_ms) return flush_ms_.reset();
  const std::chrono::milliseconds limit{log.flush_ms};
  if (pending_ && log.recovery_point < pending_->end) {
    check_.expect(!scope_->is_overdue(pending_->at, limit), "flush_overdue", replica_at(log.path, log.server),
                  "{} has not flushed {} up to {} after {} ms, although flush.ms is {} and no fault is active", log.node,
                  log.path, pending_->end, to_ms(log.now - pending_->at), log.flush_ms);
    // A fault may have waived the check for this append, but not for a later one.
    if (log.now - pending_->at < limit + std::chrono::seconds{4}) return;
  }
  pending_ = {log.end, log.now};
}

}  // namespace squall::scenarios
