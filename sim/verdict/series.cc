#include "sim/verdict/series.h"

#include <algorithm>

namespace squall::scenarios {
namespace {

void join(std::int64_t& point, std::int64_t value, Joined joined) {
  point = joined == Joined::summed ? point + value : std::max(point, value);
}

}  // namespace

// What is told at the end of a step is about that step.
std::size_t SeriesSet::point_at(Instant now) const {
  return static_cast<std::size_t>(std::max<std::int64_t>(0, (now - begun_).count() - 1) / step_.count());
}

void SeriesSet::halve() {
  step_ *= 2;
  for (Series& one : series_) {
    std::vector<std::int64_t> points((one.points.size() + 1) / 2);
    for (std::size_t at = 0; at < one.points.size(); ++at) join(points[at / 2], one.points[at], one.joined);
    one.points = std::move(points);
  }
}

void SeriesSet::tell(std::string_view name, std::string_view of, Joined joined, std::int64_t value, Instant now) {
  if (value <= 0) return;
  while (point_at(now) >= points_max) halve();
  auto known = std::ranges::find_if(series_, [&](const Series& one) { return one.name == name && one.of == of; });
  if (known == series_.end()) {
    series_.push_back({.name = std::string{name}, .of = std::string{of}, .joined = joined, .points = {}});
    known = series_.end() - 1;
  }
  const std::size_t at = point_at(now);
  if (known->points.size() <= at) known->points.resize(at + 1);
  join(known->points[at], value, joined);
}

}  // namespace squall::scenarios
