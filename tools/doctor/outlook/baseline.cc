#include "tools/doctor/outlook/baseline.h"

#include <algorithm>
#include <cmath>

namespace squall::doctor {
namespace {

// A peak may move by this much, as it does when daylight saving time begins.
constexpr double peak_shift_seconds = 3'600 + history_step_seconds;
constexpr double anomaly_deviations = 4;
constexpr double relative_deviation_min = 0.1;

// One entry per earlier day or week.
struct EarlierPeriods {
  std::vector<double> lows;
  std::vector<double> levels;
  std::vector<double> highs;
};

EarlierPeriods earlier_periods(std::span<const TimedValue> history, double now, double period) {
  EarlierPeriods periods;
  for (int back = 1; back * period < history_seconds_max; ++back) {
    const double then = now - back * period;
    // Samples at the edge of the window alone say nothing about this time of day.
    const auto close = points_between(history, then - peak_shift_seconds / 2, then + peak_shift_seconds / 2);
    if (close.empty()) continue;
    const auto [low, high] =
        std::ranges::minmax(values_in(points_between(history, then - peak_shift_seconds, then + peak_shift_seconds)));
    periods.lows.push_back(low);
    periods.levels.push_back(robust_median(values_in(close)));
    periods.highs.push_back(high);
  }
  return periods;
}

std::optional<Anomaly> outside_usual_range(EarlierPeriods periods, double value, const AnomalyRule& rule) {
  // With an even number of periods, use the wider of the two middle values.
  std::ranges::sort(periods.lows);
  std::ranges::sort(periods.highs);
  const double low = periods.lows[(periods.lows.size() - 1) / 2];
  const double high = periods.highs[periods.highs.size() / 2];
  const double edge = std::clamp(value, low, high);
  const double deviation = std::max(
      {robust_deviation(periods.levels), relative_deviation_min * std::abs(edge), rule.change_min / anomaly_deviations});
  if (std::abs(value - edge) <= anomaly_deviations * deviation || (value < edge && !rule.drops_count)) return std::nullopt;
  Anomaly anomaly;
  anomaly.value = value;
  anomaly.expected = robust_median(periods.levels);
  anomaly.low = low;
  anomaly.high = high;
  anomaly.deviations = (value - edge) / deviation;
  return anomaly;
}

}  // namespace

BaselineResult compare_with_baseline(std::span<const TimedValue> history, double now, double value, const AnomalyRule& rule) {
  BaselineResult result;
  const EarlierPeriods weeks = earlier_periods(history, now, week_seconds);
  if (weeks.levels.size() >= 2) {
    result = {BaselineKind::weekly, outside_usual_range(weeks, value, rule)};
  } else if (const EarlierPeriods days = earlier_periods(history, now, day_seconds); days.levels.size() >= 3) {
    result = {BaselineKind::daily, outside_usual_range(days, value, rule)};
    // One earlier week is no baseline, but it shows that a value is usual for this weekday.
    if (!weeks.levels.empty() && !outside_usual_range(weeks, value, rule)) result.anomaly.reset();
  }
  if (result.anomaly) result.anomaly->baseline = result.kind;
  return result;
}

}  // namespace squall::doctor
