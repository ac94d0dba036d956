// Finds producers that keep failing in a healthy cluster. A task is a partition's name, or "transactions".
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "sim/features/applications/traffic/failure_streak.h"

namespace squall::scenarios {

class WriteProgress {
 public:
  void failed(const ClientActivity& client, const std::string& task, std::string_view api, protocol::ErrorCode error,
              Instant sent, Instant now) {
    streaks_[{client.owner(), task}].add(client, api, error, sent, now);
  }
  void succeeded(const ClientActivity& client, const std::string& task) { streaks_.erase({client.owner(), task}); }
  [[nodiscard]] bool has_failures() const { return !streaks_.empty(); }

  void add_pending(Instant now, std::vector<PendingWork>& pending) const;
  void report(FindingLog& findings) const;

 private:
  std::map<std::pair<std::string, std::string>, FailureStreak> streaks_;  // by owner and task
};

}  // namespace squall::scenarios
