#include "tools/doctor/sources/scrape_pace.h"

#include <algorithm>

#include "tools/doctor/sources/observe.h"

namespace squall::doctor {

ScrapePace::ScrapePace(std::optional<Duration> interval, std::optional<Duration> timeout)
    : base_{interval.value_or(default_sample_interval)},
      is_interval_chosen_{interval.has_value()},
      timeout_{timeout},
      interval_{base_} {}

Duration ScrapePace::interval_for(Duration scrape_time) const {
  if (scrape_time < std::chrono::seconds{1}) return base_;
  // By default an exporter works for at most a third of the time.
  const Duration needed = is_interval_chosen_ ? scrape_time * 9 / 8 : 3 * scrape_time;
  return (needed + base_ - Duration{1}) / base_ * base_;
}

void ScrapePace::add(Duration scrape_time) {
  // A JVM's first scrape is slower than the others, so it counts only if it overruns the interval.
  if (recent_.empty() && scrape_time <= base_) scrape_time = std::min<Duration>(scrape_time, std::chrono::milliseconds{999});
  const Duration usual = recent_.empty() ? scrape_time : std::min(scrape_time, recent_.back());
  recent_.push_back(scrape_time);
  if (recent_.size() > 3) recent_.pop_front();
  // Uneven intervals look like gaps, so the interval shrinks only after a clear change.
  const bool has_recovered = 2 * (recent_.size() == 2 ? scrape_time : std::ranges::max(recent_)) < scrape_time_;
  if (interval_for(usual) <= interval_ && !has_recovered) return;
  interval_ = interval_for(usual);
  scrape_time_ = usual;
}

Duration ScrapePace::timeout() const {
  return timeout_.value_or(std::clamp<Duration>(3 * scrape_time_, std::chrono::seconds{45}, std::chrono::minutes{3}));
}

}  // namespace squall::doctor
