#include "doctor/diagnosis/coverage.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "base/plural.h"
#include "doctor/model/units.h"

namespace squall::doctor {
namespace {

std::string instance_title(const ClusterView& view, std::string_view instance) {
  for (const NodeView& node : view.nodes) {
    if (!instance.empty() && node.info->instance == instance) return fmt::format("{} ({})", node.name(), instance);
  }
  return instance.empty() ? "the cluster" : std::string{instance};
}

// Returns the longest time without a sample, if that is well above the usual interval.
std::optional<double> longest_gap_seconds(const Timeline& time, const Series& pulse) {
  std::vector<double> intervals;
  TimeMs previous_ms = pulse.first().time_ms;
  for (const Sample& sample : pulse.samples()) {
    if (sample.time_ms > previous_ms) intervals.push_back(Window{previous_ms, sample.time_ms}.seconds());
    previous_ms = sample.time_ms;
  }
  const double usual = intervals.size() > 2 ? median_of(intervals) : time.step_seconds();
  intervals.push_back(Window{time.window().from_ms, pulse.first().time_ms}.seconds());
  intervals.push_back(Window{previous_ms, time.window().to_ms}.seconds());
  const double longest = std::ranges::max(intervals);
  return time.all().size() > 1 && longest >= 1.9 * usual && longest >= usual + 1 ? std::optional{longest} : std::nullopt;
}

void add_scrape_problems(const ClusterView& view, std::vector<BlindSpot>& found) {
  std::set<std::string_view> failed;
  for (const Series* up : view.metrics.select("up")) {
    const auto failures = std::ranges::count(up->samples(), 0.0, &Sample::value);
    if (failures == 0 || !failed.insert(up->label("instance")).second) continue;
    if (std::ranges::count(found, fmt::format("metrics of {}", up->label("instance")), &BlindSpot::what) > 0) continue;
    found.push_back({"metrics of " + instance_title(view, up->label("instance")),
                     fmt::format("{} of {} failed", failures, counted(up->size(), "scrape"))});
  }
  for (const auto& [instance, pulse] : view.time.pulses()) {
    if (failed.contains(instance)) continue;
    if (const std::optional<double> seconds = longest_gap_seconds(view.time, *pulse)) {
      found.push_back({"metrics of " + instance_title(view, instance), "a gap of " + duration_text(*seconds)});
    }
  }
}

void add_counter_resets(const ClusterView& view, std::vector<BlindSpot>& found) {
  std::map<std::string_view, std::size_t> resets;
  for (const std::string_view name : view.metrics.names()) {
    // The counters of groups and partitions also start again when those move.
    if (!name.starts_with("squall_") || name.starts_with("squall_group_") || name.starts_with("squall_partition_")) continue;
    if (!name.ends_with("_total") && !name.ends_with("_count")) continue;
    for (const Series* one : view.metrics.select(name)) {
      if (!one->label("client").empty() || !one->label("topic").empty() || one->resets() == 0) continue;
      std::size_t& count = resets[one->label("instance")];
      count = std::max(count, one->resets());
    }
  }
  for (const auto& [instance, count] : resets) {
    found.push_back({"counts of " + instance_title(view, instance),
                     fmt::format("{}, as after a restart; rates around a reset are too low", counted(count, "counter reset"))});
  }
}

}  // namespace

void add_blind_spots(const ClusterView& view, std::vector<BlindSpot>& found) {
  add_scrape_problems(view, found);
  add_counter_resets(view, found);
  if (std::ranges::any_of(view.nodes, &NodeView::has_metrics)) {
    for (const NodeView& node : view.nodes) {
      const bool was_tried = node.scraped.min(view.time.all()) == 0 && !view.series_of(node, "up").empty();
      if (!node.has_metrics && !was_tried) found.push_back({"metrics of " + node.name(), "no source has them"});
    }
  }
  for (const auto& [kind, series] : by_label(view.metrics.select("squall_metrics_omitted"), "kind")) {
    const double count = view.time.sum(series).latest();
    if (count > 0)
      found.push_back({fmt::format("{} {}", number_text(count), kind), "the brokers' limit on series was reached"});
  }
}

}  // namespace squall::doctor
