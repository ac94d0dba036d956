#include "tools/doctor/diagnosis/coverage.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "core/base/plural.h"
#include "tools/doctor/model/units.h"
#include "tools/doctor/model/unseen_lag.h"

namespace squall::doctor {
namespace {

std::string instance_title(const ClusterView& view, std::string_view instance) {
  for (const NodeView& node : view.nodes) {
    if (instance.empty() || node.info->instance != instance) continue;
    return node.info->has_id ? fmt::format("{} ({})", node.name(), instance) : node.name();
  }
  return instance.empty() ? "the cluster" : std::string{instance};
}

struct ScrapeGaps {
  double longest_seconds = 0;
  std::optional<TimeMs> until_ms = 0;  // the first good scrape after the last gap or failure; empty if there is none
};

// Returns the start of the window, or of the process if its node joined the cluster later.
TimeMs expected_since_ms(const ClusterView& view, const Series& pulse) {
  const TimeMs from_ms = view.time.window().from_ms;
  for (const NodeView& node : view.nodes) {
    if (node.info->instance != pulse.label("instance")) continue;
    const double start_ms = 1000 * view.time.max(view.series_of(node, "squall_node_start_time_seconds")).min(view.time.all());
    if (!(start_ms > static_cast<double>(from_ms))) break;
    const auto since_ms = static_cast<TimeMs>(std::min(start_ms, static_cast<double>(pulse.first().time_ms)));
    const std::string id = std::to_string(node.id.value());
    const auto is_older = [since_ms](const Series* one) { return one->first().time_ms < since_ms; };
    if (std::ranges::none_of(view.metrics.select("squall_controller_broker_fenced", {{"broker", id}}), is_older))
      return since_ms;
  }
  return from_ms;
}

// A gap is a time without a sample that is well above the usual interval. With `is_up`, a sample of 0 is a failed scrape.
ScrapeGaps scrape_gaps(const ClusterView& view, const Series& pulse, bool is_up) {
  const Timeline& time = view.time;
  const std::vector<Sample> samples = pulse.samples();
  std::vector<double> intervals;
  TimeMs previous_ms = pulse.first().time_ms;
  for (const Sample& sample : samples) {
    if (sample.time_ms > previous_ms) intervals.push_back(Window{previous_ms, sample.time_ms}.seconds());
    previous_ms = sample.time_ms;
  }
  const double usual = intervals.size() > 2 ? median_of(intervals) : time.step_seconds();
  ScrapeGaps gaps;
  const auto add_interval = [&](Window interval) {
    const double seconds = interval.seconds();
    if (time.all().size() <= 1 || seconds < 1.9 * usual || seconds < usual + 1) return;
    gaps.longest_seconds = std::max(gaps.longest_seconds, seconds);
    gaps.until_ms.reset();
  };
  previous_ms = expected_since_ms(view, pulse);
  for (const Sample& sample : samples) {
    add_interval({previous_ms, sample.time_ms});
    previous_ms = sample.time_ms;
    if (is_up && sample.value == 0) {
      gaps.until_ms.reset();
    } else if (!gaps.until_ms) {
      gaps.until_ms = sample.time_ms;
    }
  }
  add_interval({previous_ms, time.window().to_ms});
  return gaps;
}

void add_scrape_problems(const ClusterView& view, std::vector<BlindSpot>& found) {
  std::set<std::string_view> failed;
  for (const Series* up : view.metrics.select("up")) {
    const auto failures = std::ranges::count(up->samples(), 0.0, &Sample::value);
    if (failures == 0 || !failed.insert(up->label("instance")).second) continue;
    if (std::ranges::count(found, fmt::format("metrics of {}", up->label("instance")), &BlindSpot::what) > 0) continue;
    found.push_back({"metrics of " + instance_title(view, up->label("instance")),
                     fmt::format("{} of {} failed", failures, counted(up->size(), "scrape")),
                     scrape_gaps(view, *up, true).until_ms});
  }
  for (const auto& [instance, pulse] : view.time.pulses()) {
    if (failed.contains(instance)) continue;
    if (const ScrapeGaps gaps = scrape_gaps(view, *pulse, false); gaps.longest_seconds > 0) {
      found.push_back(
          {"metrics of " + instance_title(view, instance), "a gap of " + duration_text(gaps.longest_seconds), gaps.until_ms});
    }
  }
}

TimeMs last_reset_ms(const Series& counter) {
  TimeMs time_ms = 0;
  double previous = counter.first().value;
  for (const Sample& sample : counter.samples()) {
    if (sample.value < previous) time_ms = sample.time_ms;
    previous = sample.value;
  }
  return time_ms;
}

void add_counter_resets(const ClusterView& view, std::vector<BlindSpot>& found) {
  std::map<std::string_view, std::size_t> resets;
  std::map<std::string_view, TimeMs> last_ms;
  std::set<std::string_view> negative;
  for (const std::string_view name : view.metrics.names()) {
    // The counters of groups and partitions also start again when those move.
    if (!name.starts_with("squall_") || name.starts_with("squall_group_") || name.starts_with("squall_partition_")) continue;
    if (!name.ends_with("_total") && !name.ends_with("_count")) continue;
    for (const Series* one : view.metrics.select(name)) {
      if (one->first().value < 0 || one->last().value < 0) negative.insert(one->label("instance"));
      if (!one->label("client").empty() || !one->label("topic").empty() || one->resets() == 0) continue;
      std::size_t& count = resets[one->label("instance")];
      count = std::max(count, one->resets());
      TimeMs& time_ms = last_ms[one->label("instance")];
      time_ms = std::max(time_ms, last_reset_ms(*one));
    }
  }
  for (const std::string_view instance : negative)
    found.push_back({"counts of " + instance_title(view, instance), "a counter is negative"});
  for (const auto& [instance, count] : resets) {
    found.push_back({"counts of " + instance_title(view, instance),
                     fmt::format("{}, as after a restart; rates around a reset are too low", counted(count, "counter reset")),
                     last_ms[instance]});
  }
}

// Finds nodes that are scraped, but lack a metric that they had earlier or that their peers have.
void add_missing_families(const ClusterView& view, std::vector<BlindSpot>& found) {
  std::map<NodeId, std::string> missing;
  for (const char* name :
       {"squall_disk_operation_seconds_count", "squall_disk_free_bytes", "squall_event_loop_busy_seconds_total",
        "squall_event_loop_stall_seconds_sum", "squall_network_sent_bytes_total", "squall_network_rtt_seconds",
        "squall_broker_isr_shrinks_total"}) {
    // Kafka creates its flush timer with the first flush.
    if (view.cluster.software == "kafka" && std::string_view{name}.starts_with("squall_disk_operation")) continue;
    std::set<bool> roles;
    for (const NodeView& node : view.nodes) {
      if (!view.series_of(node, name).empty()) roles.insert(node.info->is_broker);
    }
    for (const NodeView& node : view.nodes) {
      if (!node.has_metrics || node.scraped.values.back() == 0 || !roles.contains(node.info->is_broker)) continue;
      if (is_known(view.time.max(view.series_of(node, name)).latest())) continue;
      std::string& names = missing[node.id];
      names.append(names.empty() ? "" : ", ").append(name);
    }
  }
  for (const NodeView& node : view.nodes) {
    if (missing.contains(node.id)) found.push_back({"metrics of " + node.name(), "no current sample of " + missing[node.id]});
  }
}

void add_missing_offsets(const ClusterView& view, std::vector<BlindSpot>& found) {
  const auto add = [&found](std::string_view what, const std::vector<std::string>& names, const char* why) {
    if (names.empty()) return;
    found.push_back(
        {fmt::format("{} {}{}", what, names.front(), names.size() > 1 ? fmt::format(" and {} more", names.size() - 1) : ""),
         why});
  };
  std::vector<std::string> partitions;
  for (const auto& [name, topic] : view.cluster.topics) {
    for (const auto& [index, partition] : topic.partitions) {
      const auto one = view.partitions.find({name, index});
      const bool has_end = one != view.partitions.end() && is_known(one->second.end_offset.latest());
      if (!has_end && !view.partitions.empty() && !is_internal_topic(name)) partitions.push_back(partition_name({name, index}));
    }
  }
  add(unseen_partition_lag, partitions, "no current end offset");

  std::vector<std::string> groups;
  for (const auto& [name, group] : view.groups) {
    const bool had_lag = is_known(group.lag_records.max(view.time.all()));
    if (had_lag && group.partitions.empty() && group.members.latest() != 0) groups.emplace_back(name);
  }
  add(unseen_group_lag, groups, "no current offsets");

  std::vector<std::string> metrics;
  for (const char* name : {"squall_partition_info", "squall_partition_high_watermark", "squall_group_committed_offset"}) {
    const auto is_invalid = [](const Series* one) {
      return one->label("topic").empty() || !parse_index(one->label("partition"));
    };
    if (std::ranges::any_of(view.metrics.select(name), is_invalid)) metrics.emplace_back(name);
  }
  add("some series of", metrics, "the topic or partition label is missing or invalid");
}

}  // namespace

void add_blind_spots(const ClusterView& view, std::vector<BlindSpot>& found) {
  add_scrape_problems(view, found);
  add_counter_resets(view, found);
  add_missing_families(view, found);
  add_missing_offsets(view, found);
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
