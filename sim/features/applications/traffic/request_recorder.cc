#include "sim/features/applications/traffic/request_recorder.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/sort.h"

namespace squall::scenarios {

void RequestRecorder::add(TrafficConnectionId connection, LoggedRequest request) {
  if (const auto index = last_entries_.find(connection); index != last_entries_.end()) {
    LoggedRequest& last = log_.entries[index->second];
    const bool is_close = request.sent - last.ended < std::chrono::seconds{2};
    if (is_close && last.api == request.api && last.detail == request.detail && last.error == request.error) {
      ++last.count;
      last.ended = request.ended;
      return;
    }
  }
  if (log_.entries.size() == RequestLog::entries_max) drop_some();
  last_entries_[connection] = log_.entries.size();
  log_.entries.push_back(std::move(request));
}

// The present counts as a mark, because a fault may follow.
void RequestRecorder::drop_some() {
  constexpr int error_weight = 20;
  const Instant now = log_.entries.back().ended;
  stable_sort_by(log_.entries, [&](const LoggedRequest& one) {
    const auto next = marks_.lower_bound(one.ended);
    Duration distance = (next == marks_.end() ? now : *next) - one.ended;
    if (next != marks_.begin()) distance = std::min(distance, one.ended - *std::prev(next));
    return one.error.empty() ? distance : distance / error_weight;
  });
  for (; log_.entries.size() > RequestLog::entries_max * 3 / 4; log_.entries.pop_back())
    log_.dropped += log_.entries.back().count;
  last_entries_.clear();
}

RequestLog RequestRecorder::log() const {
  RequestLog sorted = log_;
  stable_sort_by(sorted.entries, &LoggedRequest::sent);
  return sorted;
}

}  // namespace squall::scenarios
