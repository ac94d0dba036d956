#include "tools/doctor/outlook/robust.h"

#include <algorithm>
#include <cmath>

#include "core/base/assert.h"

namespace squall::doctor {

double robust_median(std::vector<double> values) {
  SQUALL_ASSERT(!values.empty(), "a median needs a value");
  const auto middle = values.begin() + static_cast<std::ptrdiff_t>(values.size() / 2);
  std::nth_element(values.begin(), middle, values.end());
  return values.size() % 2 == 1 ? *middle : (*middle + *std::max_element(values.begin(), middle)) / 2;
}

double robust_deviation(std::vector<double> values) {
  const double center = robust_median(values);
  for (double& value : values) value = std::abs(value - center);
  return 1.4826 * robust_median(std::move(values));
}

double robust_slope(std::span<const TimedValue> points) {
  constexpr std::size_t points_max = 24;  // the number of pairs is quadratic
  const std::size_t count = std::min(points.size(), points_max);
  const auto at = [&](std::size_t index) { return points[index * (points.size() - 1) / (count - 1)]; };
  std::vector<double> slopes;
  for (std::size_t late = 1; late < count; ++late) {
    for (std::size_t early = 0; early < late; ++early) {
      const double seconds = at(late).time - at(early).time;
      if (seconds > 0) slopes.push_back((at(late).value - at(early).value) / seconds);
    }
  }
  return slopes.empty() ? 0 : robust_median(std::move(slopes));
}

std::span<const TimedValue> points_between(std::span<const TimedValue> points, double from, double to) {
  const auto first = std::ranges::upper_bound(points, from, {}, &TimedValue::time);
  return {first, std::ranges::upper_bound(first, points.end(), to, {}, &TimedValue::time)};
}

std::vector<double> values_in(std::span<const TimedValue> points) {
  std::vector<double> values;
  for (const TimedValue& point : points) values.push_back(point.value);
  return values;
}

}  // namespace squall::doctor
