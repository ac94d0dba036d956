#include "tools/doctor/outlook/disk_trend.h"

#include <algorithm>

namespace squall::doctor {
namespace {

double lowest_free(std::span<const TimedValue> free) { return std::ranges::min(free, {}, &TimedValue::value).value; }

double fall_between(const TimedValue& from, const TimedValue& to) { return (from.value - to.value) / (to.time - from.time); }

}  // namespace

double overall_fall(std::span<const TimedValue> free) {
  if (free.size() < 2) return 0;
  const std::size_t half = free.size() / 2;
  const double of_lows =
      fall_between({free[half - 1].time, lowest_free(free.first(half))}, {free.back().time, lowest_free(free.subspan(half))});
  return std::min(-robust_slope(free), of_lows);
}

double steady_fall(std::span<const TimedValue> free) {
  constexpr std::size_t parts = 4;
  if (free.empty()) return 0;
  const double now = free.back().time;
  const std::size_t intervals = std::max(parts, points_between(free, now - steady_fall_seconds, now).size());
  if (free.size() <= intervals) return 0;
  const auto tail = free.last(intervals + 1);
  const double rate = fall_between(tail.front(), tail.back());
  for (std::size_t i = 0; i < parts; ++i) {
    if (fall_between(tail[i * intervals / parts], tail[(i + 1) * intervals / parts]) <= rate / 2) return 0;
  }
  const auto before = points_between(free, tail.front().time - 3'600, tail.front().time);
  return tail[intervals / 2].value < lowest_free(before) ? rate : 0;
}

}  // namespace squall::doctor
