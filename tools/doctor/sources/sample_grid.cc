#include "tools/doctor/sources/sample_grid.h"

#include <algorithm>
#include <cstdlib>

namespace squall::doctor {

SampleGrid::SampleGrid(const std::vector<TimeMs>& times_ms, TimeMs step_ms) : step_ms_{step_ms} {
  for (std::size_t i = times_ms.size(); i-- > 0;) {
    if (times_ms_.empty() || times_ms_.back() - times_ms[i] >= step_ms * 2 / 3) times_ms_.push_back(times_ms[i]);
  }
  std::ranges::reverse(times_ms_);
}

void SampleGrid::copy(const Series& from, Series& into) const {
  for (const TimeMs time_ms : times_ms_) {
    const std::vector<Sample> near = from.samples({time_ms - step_ms_ / 2, time_ms + step_ms_ / 2});
    const auto nearest =
        std::ranges::min_element(near, {}, [time_ms](const Sample& one) { return std::abs(one.time_ms - time_ms); });
    if (nearest != near.end()) into.append(nearest->time_ms, nearest->value);
  }
}

Series& series_like(const Series& model, SeriesSet& in, std::string_view name, std::string_view instance) {
  std::vector<Label> labels;
  for (const StoredLabel& label : model.labels()) {
    labels.push_back({*label.name, *label.name == "instance" && !instance.empty() ? instance : std::string_view{*label.value}});
  }
  return in.series(name, labels);
}

TimeMs usual_scrape_interval_ms(const SeriesSet& metrics) {
  std::map<std::string_view, const Series*> longest;
  for (const std::string_view name : metrics.names()) {
    if (!name.starts_with("squall_") || name.starts_with("squall_host_")) continue;
    for (const Series* series : metrics.select(name)) {
      const Series*& known = longest[series->label("instance")];
      if (known == nullptr || series->size() > known->size()) known = series;
    }
  }
  std::vector<TimeMs> intervals;
  for (const auto& [instance, series] : longest) {
    const std::vector<Sample> samples = series->samples();
    for (std::size_t i = 1; i < samples.size(); ++i) intervals.push_back(samples[i].time_ms - samples[i - 1].time_ms);
  }
  std::ranges::sort(intervals);
  return intervals.empty() ? 0 : intervals[intervals.size() / 2];
}

}  // namespace squall::doctor
