#include "broker/fetch/restore_grace.h"

namespace squall::broker {

void RestoreGrace::restore_requested(Instant now, const Follower& follower, Offset fetch_offset) {
  if (now >= next_sweep_) {
    std::erase_if(entries_, [now](const auto& entry) { return now >= entry.second.expires; });
    next_sweep_ = now + unused_max;
  }
  entries_.insert_or_assign(follower, Entry{.rejected_offset = fetch_offset, .expires = now + unused_max});
}

bool RestoreGrace::admit(Instant now, const Follower& follower, Offset fetch_offset, Offset local_start) {
  const auto found = entries_.find(follower);
  if (found == entries_.end()) return false;
  Entry& entry = found->second;
  if (now >= entry.expires || fetch_offset <= entry.rejected_offset) return false;
  const std::int64_t backlog = local_start.value() - fetch_offset.value();
  if (!entry.measured_at) {
    entry.expires = now + period;
  } else if (now < *entry.measured_at + progress_interval) {
    return true;
  } else if (backlog >= entry.backlog) {
    return false;
  }
  entry.measured_at = now;
  entry.backlog = backlog;
  return true;
}

}  // namespace squall::broker
