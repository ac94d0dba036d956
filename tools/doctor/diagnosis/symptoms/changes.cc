// Series that changed when a finding began. They are leads for a person, and prove no cause.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>

#include "core/base/sort.h"
#include "tools/doctor/diagnosis/symptoms/episodes.h"
#include "tools/doctor/diagnosis/symptoms/symptoms.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

constexpr std::size_t changed_series_max = 8;

struct SeriesChange {
  std::string_view metric;
  const Series* series = nullptr;
  double before = 0;
  double during = 0;
  double score = 0;
  std::size_t count = 0;  // of the metric's series that changed
};

// Offsets, sizes and clocks always change, and the series of partitions and buckets repeat those of their sums.
bool can_show_a_change(std::string_view metric) {
  constexpr auto endings = std::to_array<std::string_view>(
      {"_bucket", "_offset", "_watermark", "_size_bytes", "_time_seconds", "_info", "_setting", "_phase_seconds_count"});
  return !metric.starts_with("squall_partition_") && !metric.starts_with("scrape_") &&
         std::ranges::none_of(endings, [metric](std::string_view end) { return metric.ends_with(end); });
}

bool is_counter_name(std::string_view metric) {
  return metric.ends_with("_total") || metric.ends_with("_count") || metric.ends_with("_sum");
}

SeriesChange change_of_series(const Timeline& time, std::string_view metric, const Series* series, Points before,
                              Points during) {
  const Signal signal = is_counter_name(metric) ? time.rate({&series, 1}) : time.level(*series);
  SeriesChange change{.metric = metric, .series = series, .before = signal.median(before), .during = signal.median(during)};
  // Most series fall along with the traffic, so one that rises says more, and one that is new says most.
  if (change.during > std::max(0.001, 2 * signal.max({0, before.end})) && change.before >= 0) {
    change.score = signal.max(before) == 0 ? 3 : 2 - change.before / change.during;
    if (metric.contains("fail") || metric.contains("error") || metric.contains("rejected")) change.score += 2;
  } else if (change.during < signal.min(before) / 2 && change.before > 0) {
    change.score = (is_counter_name(metric) ? 0.5 : 1) * (1 - std::max(change.during, 0.0) / change.before);
  }
  return change;
}

std::string series_selector_text(std::string_view metric, const Series& series) {
  std::vector<std::string> labels;
  for (const StoredLabel& label : series.labels()) {
    if (*label.name != "job") labels.push_back(fmt::format("{}={}", *label.name, *label.value));
  }
  return fmt::format("{} ({})", metric, fmt::join(labels, ", "));
}

}  // namespace

std::vector<Evidence> series_changed_with(const ClusterView& view, const Finding& finding) {
  const Timeline& time = view.time;
  const Points episode = episode_of(time, finding);
  if (episode.begin < 3) return {};
  // The interval before the first bad one usually holds the real start.
  const std::size_t length = std::max<std::size_t>(3, time.last(120).size());
  const Points before{episode.begin - 1 - std::min(episode.begin - 2, 2 * length), episode.begin - 1};
  const Points during{episode.begin, std::min(episode.end, episode.begin + length)};
  std::vector<SeriesChange> changes;
  for (const std::string_view metric : view.metrics.names()) {
    if (!can_show_a_change(metric)) continue;
    SeriesChange best;
    std::size_t count = 0;
    for (const Series* series : view.metrics.select(metric)) {
      if (series->is_constant()) continue;
      const SeriesChange change = change_of_series(time, metric, series, before, during);
      count += change.score > 0 ? 1U : 0U;
      if (change.score > best.score) best = change;
    }
    best.count = count;
    if (count > 0) changes.push_back(best);
  }
  stable_sort_by(changes, &SeriesChange::score, std::greater{});
  changes.resize(std::min(changes.size(), changed_series_max));
  std::vector<Evidence> found;
  for (const SeriesChange& one : changes) {
    found.push_back(
        {.text = fmt::format("{} went from {} to {}{}{}.", series_selector_text(one.metric, *one.series),
                             number_text(one.before), number_text(one.during), is_counter_name(one.metric) ? " per second" : "",
                             one.count > 1 ? fmt::format("; {} of its series changed", one.count) : ""),
         .metric = std::string{one.metric},
         .value = one.during,
         .reference = one.before});
  }
  return found;
}

std::vector<Evidence> settings_changed_before(const ClusterView& view, const Finding& finding) {
  if (!finding.since_ms) return {};
  const TimeMs margin_ms = std::llround(1000 * std::max(60.0, 2 * view.time.step_seconds()));
  const std::vector<std::string>& topics = finding.scope.topics;
  std::vector<Evidence> found;
  std::set<std::string_view> names;
  for (const char* metric : {"squall_topic_setting", "squall_broker_setting"}) {
    for (const Series* one : view.metrics.select(metric)) {
      const std::optional<double> before = one->at(*finding.since_ms - margin_ms);
      const std::optional<double> after = one->at(*finding.since_ms + margin_ms / 2);
      const std::string_view topic = one->label("topic");
      if (!before || before == after || (!topic.empty() && !topics.empty() && std::ranges::count(topics, topic) == 0)) continue;
      if (!names.insert(one->label("name")).second) continue;
      found.push_back({.text = fmt::format("At about that time, {} of {} changed from {} to {}.", one->label("name"),
                                           topic.empty() ? one->label("instance") : topic, *before, *after),
                       .metric = metric,
                       .value = *after,
                       .reference = before});
    }
  }
  return found;
}

}  // namespace squall::doctor
