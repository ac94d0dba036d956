// Series resampled onto one grid of times, so that rules can combine and compare them.
//
// The last third of the window is "recent" and is judged. The first third is "earlier" and is the reference.
// An unknown value is NaN, so every comparison with it is false, and no rule fires on missing data.
#pragma once

#include <cmath>
#include <cstddef>
#include <limits>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "tools/doctor/model/series_set.h"

namespace squall::doctor {

inline constexpr double unknown = std::numeric_limits<double>::quiet_NaN();

[[nodiscard]] inline bool is_known(double value) { return std::isfinite(value); }
[[nodiscard]] inline double or_zero(double value) { return is_known(value) ? value : 0; }
[[nodiscard]] inline std::optional<double> if_known(double value) {
  return is_known(value) ? std::optional{value} : std::nullopt;
}
// Ignores unknown values.
[[nodiscard]] double median_of(std::vector<double> values);

// The grid points from `begin` up to, but without, `end`.
struct Points {
  std::size_t begin = 0;
  std::size_t end = 0;

  [[nodiscard]] std::size_t size() const { return end - begin; }
};

// One value per grid point. The statistics ignore unknown values, and are unknown if there are no others.
struct Signal {
  std::vector<double> values;

  [[nodiscard]] double sum(Points points) const;
  [[nodiscard]] double mean(Points points) const;
  [[nodiscard]] double median(Points points) const;
  [[nodiscard]] double min(Points points) const;
  [[nodiscard]] double max(Points points) const;
  [[nodiscard]] std::size_t count_at_least(double limit, Points points) const;
  // The share of all the points, known or not.
  [[nodiscard]] double share_at_least(double limit, Points points) const;
  // The last value, or the one before it, because nodes are not scraped at the same moment.
  [[nodiscard]] double latest() const;
  // The difference from the previous known value, spread evenly over a gap.
  [[nodiscard]] Signal changes() const;

  // An unknown value counts as zero unless both are unknown.
  void add(const Signal& other);
  void raise_to(const Signal& other);
  // Unknown where the divisor is not positive.
  [[nodiscard]] Signal divided_by(const Signal& divisor) const;
};

using SeriesList = std::span<const Series* const>;

class Timeline {
 public:
  // `metrics` must outlive the timeline. With `focus_ms`, "recent" is the time after it, and at least two points.
  explicit Timeline(const SeriesSet& metrics, std::optional<TimeMs> focus_ms = {});

  [[nodiscard]] Window window() const { return window_; }
  [[nodiscard]] double step_seconds() const { return step_ms_ / 1000; }
  [[nodiscard]] TimeMs time_of(std::size_t point) const;
  [[nodiscard]] std::size_t point_of(TimeMs time_ms) const;  // the nearest
  // Point 0 ends no interval, so it has no length.
  [[nodiscard]] double seconds(Points points) const;

  [[nodiscard]] Points all() const { return {0, size_}; }
  [[nodiscard]] Points recent() const { return {recent_begin_, size_}; }
  [[nodiscard]] Points earlier() const { return {0, earlier_end_}; }
  [[nodiscard]] Points after_earlier() const { return {earlier_end_, size_}; }
  // At least one point.
  [[nodiscard]] Points last(double seconds) const;

  [[nodiscard]] Signal blank() const { return {std::vector<double>(size_, unknown)}; }
  // For gauges: the sample nearest to each point.
  [[nodiscard]] Signal level(const Series& gauge) const;
  [[nodiscard]] Signal sum(SeriesList gauges) const;
  [[nodiscard]] Signal max(SeriesList gauges) const;
  // For counters: their total growth in the interval that ends at each point, or that per second. A counter that appears after
  // the first scrape of its instance has started from zero.
  [[nodiscard]] Signal growth(SeriesList counters) const;
  [[nodiscard]] Signal rate(SeriesList counters) const;

  // Returns when the signal began to reach `limit` in most points. Empty if it did so from the start, or never.
  [[nodiscard]] std::optional<TimeMs> onset(const Signal& signal, double limit) const;
  // Returns when the signal first reached `limit`, for events that come in bursts. Empty as above.
  [[nodiscard]] std::optional<TimeMs> first_time(const Signal& signal, double limit) const;

  // The series of each instance that has the most samples. It shows when scrapes succeeded.
  [[nodiscard]] const std::map<std::string_view, const Series*>& pulses() const { return pulses_; }

 private:
  Window window_;
  double step_ms_ = 1000;
  std::size_t size_ = 1;
  std::size_t recent_begin_ = 0;
  std::size_t earlier_end_ = 0;
  std::map<std::string_view, const Series*> pulses_;
};

}  // namespace squall::doctor
