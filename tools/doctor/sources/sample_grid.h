// Thins out series to the pace of a slower source. The diagnosis has one time grid, on which a slower series would have gaps.
#pragma once

#include <string_view>
#include <vector>

#include "tools/doctor/model/series_set.h"

namespace squall::doctor {

class SampleGrid {
 public:
  // Keeps the last of the ascending times, and the earlier ones that are about `step_ms` apart.
  SampleGrid(const std::vector<TimeMs>& times_ms, TimeMs step_ms);

  // Appends the sample that is nearest to each time, if it is within half a step. No value is interpolated.
  void copy(const Series& from, Series& into) const;
  [[nodiscard]] TimeMs step_ms() const { return step_ms_; }

 private:
  std::vector<TimeMs> times_ms_;
  TimeMs step_ms_;
};

// Finds or creates the series `name` with the labels of `model`, except for `instance` if that is not empty.
[[nodiscard]] Series& series_like(const Series& model, SeriesSet& in, std::string_view name, std::string_view instance = {});

// The median time between the scrapes of a node. 0 if no series has two samples.
[[nodiscard]] TimeMs usual_scrape_interval_ms(const SeriesSet& metrics);

}  // namespace squall::doctor
