// Statistics that a few outliers do not distort.
#pragma once

#include <span>
#include <vector>

namespace squall::doctor {

struct TimedValue {
  double time = 0;  // seconds since the Unix epoch
  double value = 0;
};

// Each needs at least one value.
[[nodiscard]] double robust_median(std::vector<double> values);
// The median absolute deviation, scaled to the standard deviation of a normal distribution.
[[nodiscard]] double robust_deviation(std::vector<double> values);

// The Theil-Sen slope per second of points in time order, or 0 for fewer than two. Long series are thinned first.
[[nodiscard]] double robust_slope(std::span<const TimedValue> points);

// The points with `from` < time <= `to`. They must be in time order.
[[nodiscard]] std::span<const TimedValue> points_between(std::span<const TimedValue> points, double from, double to);
[[nodiscard]] std::vector<double> values_in(std::span<const TimedValue> points);

}  // namespace squall::doctor
