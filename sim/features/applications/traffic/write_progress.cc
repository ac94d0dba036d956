#include "sim/features/applications/traffic/write_progress.h"

namespace squall::scenarios {

void WriteProgress::add_pending(Instant now, std::vector<PendingWork>& pending) const {
  constexpr Duration retry_backoff_max = std::chrono::seconds{30};
  for (const auto& [key, streak] : streaks_) {
    if (!streak.client->is_running() || streak.client->health->length(streak.last_at, now) >= retry_backoff_max) continue;
    if (streak.is_hopeless(now) && !streak.is_client_at_fault()) continue;
    pending.push_back({fmt::format("{} has failed to write {}", key.first, key.second), streak.is_hopeless(now)});
  }
}

void WriteProgress::report(FindingLog& findings) const {
  for (const auto& [key, streak] : streaks_) {
    if (!streak.is_stuck()) continue;
    // Exiting with an error is a way to recover.
    findings.add(FindingKind::no_progress, *streak.client, 1, streak.first_at,
                 fmt::format("{}: {}", key.second, streak.to_string()),
                 "the handling of fatal producer errors; the client library's version",
                 streak.is_client_at_fault() && !streak.client->has_crashed());
  }
}

}  // namespace squall::scenarios
