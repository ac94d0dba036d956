#include "tools/doctor/diagnosis/timeline.h"

#include <algorithm>
#include <numeric>

namespace squall::doctor {
namespace {

// A long window gets more intervals, so that an outage of a minute is not averaged away.
constexpr double grid_intervals_usual = 90;
constexpr double grid_intervals_max = 360;
constexpr double grid_step_seconds_max = 30;
constexpr double recent_seconds_min = 30;
constexpr double recent_seconds_max = 300;

std::vector<double> known_values(const Signal& signal, Points points) {
  std::vector<double> known;
  known.reserve(points.size());
  for (std::size_t i = points.begin; i < points.end; ++i) {
    if (is_known(signal.values[i])) known.push_back(signal.values[i]);
  }
  return known;
}

double usual_interval_ms(const Series& series) {
  const std::vector<Sample> samples = series.samples();
  std::vector<double> intervals;
  for (std::size_t i = 1; i < samples.size(); ++i) {
    intervals.push_back(static_cast<double>(samples[i].time_ms - samples[i - 1].time_ms));
  }
  return median_of(std::move(intervals));
}

// A node that is scraped out of phase with the grid has no sample at some points. This gives them the adjacent sample's value,
// unless a sample that was due is missing.
void hold_between_scrapes(const Timeline& time, const Series& gauge, double interval_ms, Signal& level) {
  const auto hold = [&](TimeMs from_ms, TimeMs to_ms, double intervals, double value) {
    if (!(static_cast<double>(to_ms - from_ms) < intervals * interval_ms)) return;
    for (std::size_t i = time.point_of(from_ms); i <= time.point_of(to_ms); ++i) {
      if (!is_known(level.values[i])) level.values[i] = value;
    }
  };
  const std::vector<Sample> samples = gauge.samples();
  hold(time.window().from_ms, samples.front().time_ms, 1, samples.front().value);
  for (std::size_t i = 1; i < samples.size(); ++i) hold(samples[i - 1].time_ms, samples[i].time_ms, 1.5, samples[i - 1].value);
  hold(samples.back().time_ms, time.window().to_ms, 1, samples.back().value);
}

}  // namespace

double median_of(std::vector<double> values) {
  std::erase_if(values, [](double value) { return !is_known(value); });
  if (values.empty()) return unknown;
  std::ranges::sort(values);
  return std::midpoint(values[(values.size() - 1) / 2], values[values.size() / 2]);
}

double Signal::sum(Points points) const {
  const std::vector<double> known = known_values(*this, points);
  return known.empty() ? unknown : std::accumulate(known.begin(), known.end(), 0.0);
}

double Signal::mean(Points points) const {
  const std::vector<double> known = known_values(*this, points);
  return known.empty() ? unknown : std::accumulate(known.begin(), known.end(), 0.0) / static_cast<double>(known.size());
}

double Signal::median(Points points) const { return median_of(known_values(*this, points)); }

double Signal::min(Points points) const {
  const std::vector<double> known = known_values(*this, points);
  return known.empty() ? unknown : std::ranges::min(known);
}

double Signal::max(Points points) const {
  const std::vector<double> known = known_values(*this, points);
  return known.empty() ? unknown : std::ranges::max(known);
}

std::size_t Signal::count_at_least(double limit, Points points) const {
  std::size_t count = 0;
  for (std::size_t i = points.begin; i < points.end; ++i) count += values[i] >= limit ? 1U : 0U;
  return count;
}

double Signal::share_at_least(double limit, Points points) const {
  return points.size() == 0 ? 0 : static_cast<double>(count_at_least(limit, points)) / static_cast<double>(points.size());
}

double Signal::latest() const {
  return is_known(values.back()) || values.size() < 2 ? values.back() : values[values.size() - 2];
}

Signal Signal::changes() const {
  Signal result{std::vector<double>(values.size(), unknown)};
  std::optional<std::size_t> previous;
  for (std::size_t i = 0; i < values.size(); ++i) {
    if (!is_known(values[i])) continue;
    for (std::size_t j = previous.value_or(i) + 1; j <= i; ++j) {
      result.values[j] = (values[i] - values[*previous]) / static_cast<double>(i - *previous);
    }
    previous = i;
  }
  return result;
}

void Signal::add(const Signal& other) {
  for (std::size_t i = 0; i < values.size(); ++i) {
    if (is_known(other.values[i])) values[i] = or_zero(values[i]) + other.values[i];
  }
}

void Signal::raise_to(const Signal& other) {
  for (std::size_t i = 0; i < values.size(); ++i) values[i] = std::fmax(values[i], other.values[i]);
}

Signal Signal::divided_by(const Signal& divisor) const {
  Signal result = *this;
  for (std::size_t i = 0; i < values.size(); ++i) {
    result.values[i] = divisor.values[i] > 0 ? values[i] / divisor.values[i] : unknown;
  }
  return result;
}

Timeline::Timeline(const SeriesSet& metrics, std::optional<TimeMs> focus_ms) : window_{metrics.window().value_or(Window{})} {
  std::map<std::string_view, std::size_t> sample_counts;
  for (const std::string_view name : metrics.names()) {
    if (!name.starts_with("squall_")) continue;
    for (const Series* one : metrics.select(name)) {
      const std::string_view instance = one->label("instance");
      std::size_t& most = sample_counts[instance];
      if (one->size() <= most) continue;
      most = one->size();
      pulses_[instance] = one;
    }
  }
  std::vector<double> intervals;
  for (const auto& [instance, pulse] : pulses_) intervals.push_back(usual_interval_ms(*pulse));
  const double interval_ms = median_of(std::move(intervals));
  if (!is_known(interval_ms)) return;

  const double span = window_.seconds();
  const double steps_max = std::clamp(std::round(span / grid_step_seconds_max), grid_intervals_usual, grid_intervals_max);
  const double steps = std::clamp(std::round(span * 1000 / interval_ms), 1.0, steps_max);
  step_ms_ = span * 1000 / steps;
  size_ = static_cast<std::size_t>(steps) + 1;
  recent_begin_ = last(std::clamp(span / 3, std::min(recent_seconds_min, span / 2), recent_seconds_max)).begin;
  if (focus_ms && size_ > 3) recent_begin_ = std::clamp<std::size_t>(point_of(*focus_ms) + 1, 2, size_ - 2);
  earlier_end_ = std::min(recent_begin_, (size_ + 2) / 3);
}

TimeMs Timeline::time_of(std::size_t point) const {
  return window_.from_ms + std::llround(static_cast<double>(point) * step_ms_);
}

std::size_t Timeline::point_of(TimeMs time_ms) const {
  const double point = std::round(static_cast<double>(time_ms - window_.from_ms) / step_ms_);
  return static_cast<std::size_t>(std::clamp(point, 0.0, static_cast<double>(size_ - 1)));
}

double Timeline::seconds(Points points) const {
  const std::size_t begin = std::max<std::size_t>(points.begin, 1);
  return points.end > begin ? static_cast<double>(points.end - begin) * step_seconds() : 0;
}

Points Timeline::last(double seconds) const {
  const double count = std::clamp(std::round(seconds / step_seconds()), 1.0, static_cast<double>(size_));
  return {size_ - static_cast<std::size_t>(count), size_};
}

Signal Timeline::level(const Series& gauge) const {
  Signal result = blank();
  const std::vector<Sample> samples = gauge.samples();
  for (std::size_t i = 0; i < samples.size(); ++i) {
    const std::size_t point = point_of(samples[i].time_ms);
    const TimeMs point_ms = time_of(point);
    if (!is_known(result.values[point]) ||
        std::abs(samples[i].time_ms - point_ms) <= std::abs(samples[i - 1].time_ms - point_ms)) {
      result.values[point] = samples[i].value;
    }
  }
  return result;
}

Signal Timeline::sum(SeriesList gauges) const {
  Signal result = blank();
  for (const Series* one : gauges) {
    Signal term = level(*one);
    const auto pulse = pulses_.find(one->label("instance"));
    if (pulse != pulses_.end() && !std::ranges::all_of(term.values, is_known)) {
      hold_between_scrapes(*this, *one, usual_interval_ms(*pulse->second), term);
    }
    result.add(term);
  }
  return result;
}

Signal Timeline::max(SeriesList gauges) const {
  Signal result = blank();
  for (const Series* one : gauges) result.raise_to(level(*one));
  return result;
}

Signal Timeline::growth(SeriesList counters) const {
  Signal result = blank();
  for (const Series* one : counters) {
    const std::vector<Sample> samples = one->samples();
    const auto pulse = pulses_.find(one->label("instance"));
    const std::size_t first_point = point_of(samples.front().time_ms);
    if (pulse != pulses_.end() && first_point > point_of(pulse->second->first().time_ms)) {
      for (std::size_t i = 1; i <= first_point; ++i) result.values[i] = or_zero(result.values[i]);
      result.values[first_point] += samples.front().value;
    }
    for (std::size_t i = 1; i < samples.size() && size_ > 1; ++i) {
      const double before = samples[i - 1].value;
      const double grown = samples[i].value >= before ? samples[i].value - before : std::max(samples[i].value, 0.0);
      const std::size_t to = std::max<std::size_t>(point_of(samples[i].time_ms), 1);
      const std::size_t from = std::min(point_of(samples[i - 1].time_ms) + 1, to);
      for (std::size_t j = from; j <= to; ++j) {
        result.values[j] = or_zero(result.values[j]) + grown / static_cast<double>(to - from + 1);
      }
    }
  }
  return result;
}

Signal Timeline::rate(SeriesList counters) const {
  Signal result = growth(counters);
  for (double& value : result.values) value /= step_seconds();
  return result;
}

std::optional<TimeMs> Timeline::onset(const Signal& signal, double limit) const {
  // The best split has the largest surplus of points above the limit after it.
  std::ptrdiff_t surplus = 0;
  std::ptrdiff_t best_surplus = 0;
  std::size_t best = 0;
  for (std::size_t i = size_; i-- > 0;) {
    if (!is_known(signal.values[i])) continue;
    surplus += signal.values[i] >= limit ? 2 : -1;
    if (surplus > best_surplus) {
      best_surplus = surplus;
      best = i;
    }
  }
  if (!is_known(signal.max({0, best}))) return std::nullopt;
  return time_of(best - 1);
}

std::optional<TimeMs> Timeline::first_time(const Signal& signal, double limit) const {
  const auto found = std::ranges::find_if(signal.values, [limit](double value) { return value >= limit; });
  const auto point = static_cast<std::size_t>(found - signal.values.begin());
  if (point == size_ || point <= 1) return std::nullopt;
  return time_of(point - 1);
}

}  // namespace squall::doctor
