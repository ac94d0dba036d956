#include "sim/features/replication/degraded_clock.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/assert.h"

namespace squall::scenarios {
namespace {

void keep_longer_time(DegradedTime& time, const DegradedClock::Key& partition, Instant begin, Instant end) {
  if (end - begin <= time.longest) return;
  time.longest = end - begin;
  time.begin = begin;
  time.partition = fmt::format("{}/{}", partition.first, partition.second);
}

}  // namespace

void DegradedClock::set(const Key& partition, bool is_degraded, Instant now) {
  const auto found = since_.find(partition);
  if (is_degraded == (found != since_.end())) return;
  if (is_degraded) {
    const Instant begin = span_ == Span::all_partitions && !by_age_.empty() ? by_age_.begin()->first : now;
    since_.emplace(partition, begin);
    by_age_.emplace(begin, partition);
    ended_.partitions_max = std::max<std::int64_t>(ended_.partitions_max, std::ssize(since_));
  } else {
    keep_longer_time(ended_, partition, found->second, now);
    by_age_.erase({found->second, partition});
    since_.erase(found);
  }
  SQUALL_ASSERT(since_.size() == by_age_.size(), "both indexes hold the same partitions");
}

DegradedTime DegradedClock::result(Instant now) const {
  DegradedTime time = ended_;
  time.partitions_left = std::ssize(since_);
  if (!by_age_.empty()) keep_longer_time(time, by_age_.begin()->second, by_age_.begin()->first, now);
  return time;
}

}  // namespace squall::scenarios
