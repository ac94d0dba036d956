#include "broker/monitoring/offset_history.h"

#include <algorithm>
#include <limits>

namespace squall::broker {

void OffsetHistory::add(Instant now, Offset end) {
  while (!samples_.empty() && samples_.back().end > end) samples_.pop_back();
  // An idle period needs only its two ends.
  if (samples_.size() >= 2 && samples_[samples_.size() - 2].end == end) samples_.pop_back();
  if (samples_.size() == samples_max) thin_out(now);
  samples_.push_back({now, end});
}

// Removes the sample that leaves the smallest gap, relative to its age.
void OffsetHistory::thin_out(Instant now) {
  std::size_t best = 1;
  double best_gap = std::numeric_limits<double>::max();
  for (std::size_t i = 1; i + 1 < samples_.size(); ++i) {
    const double gap = static_cast<double>((samples_[i + 1].at - samples_[i - 1].at).count()) /
                       static_cast<double>((now - samples_[i].at).count() + 1);
    if (gap >= best_gap) continue;
    best = i;
    best_gap = gap;
  }
  samples_.erase(samples_.begin() + static_cast<std::ptrdiff_t>(best));
}

Duration OffsetHistory::age_of(Offset offset, Instant now) const {
  const auto after = std::ranges::upper_bound(samples_, offset, {}, &Sample::end);
  if (after == samples_.end()) return {};
  const Sample& from = after == samples_.begin() ? samples_.front() : after[-1];
  const Sample& to = after == samples_.begin() ? samples_.back() : *after;
  if (to.end == from.end) return now - from.at;
  const double ns_per_record = static_cast<double>((to.at - from.at).count()) / static_cast<double>(to.end - from.end);
  const double age = static_cast<double>((now - from.at).count()) - ns_per_record * static_cast<double>(offset - from.end + 1);
  constexpr double age_max = 1e18;
  return Duration{static_cast<std::int64_t>(std::clamp(age, 0.0, age_max))};
}

}  // namespace squall::broker
