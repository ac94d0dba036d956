// Leaders that were elected from outside the ISR. The counter has no labels, so the partitions are inferred.
#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "tools/doctor/diagnosis/failure_rules.h"
#include "tools/doctor/diagnosis/failure_signs.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

constexpr std::size_t elected_partitions_listed_max = 5;
using ElectedPartitions = std::map<PartitionKey, Evidence>;

// A new leader's high watermark can trail the old one briefly, so only the largest falls are taken, one per election.
void add_fallen_partitions(const ClusterView& view, std::size_t point, double elections, ElectedPartitions& found) {
  std::multimap<double, PartitionKey, std::greater<>> falls;
  for (const auto& [key, partition] : view.partitions) {
    const Signal& end = partition.end_offset;
    const double fall = end.max({0, point}) - end.min({point, std::min(point + 2, end.values.size())});
    if (fall > 0 && end.changes().min({point - 1, std::min(point + 2, end.values.size())}) < 0) falls.emplace(fall, key);
  }
  for (const auto& [fall, key] : falls) {
    if (elections-- < 1) break;
    found.try_emplace(key,
                      Evidence{.text = fmt::format("The end offset of {} fell by {}.", partition_name(key), number_text(fall)),
                               .metric = "squall_partition_high_watermark",
                               .value = fall});
  }
}

// New writes can hide the fall. These partitions got the node as their leader although it was last seen out of sync.
void add_partitions_led_from_behind(const ClusterView& view, const NodeView& node, std::size_t point, double elections,
                                    ElectedPartitions& found) {
  constexpr const char* metric = "squall_partition_follower_lag_records";
  const auto led = by_partition(view.series_of(node, "squall_partition_high_watermark"));
  ElectedPartitions suspects;
  for (const auto& [key, lags] : by_partition(view.metrics.select(metric, {{"follower", std::to_string(node.id.value())}}))) {
    if (!led.contains(key) || !is_known(view.time.max(led.at(key)).values[point])) continue;
    std::size_t before = point - 1;
    while (before > 0 && !is_known(view.partitions.at(key).end_offset.values[before])) --before;
    const double lag = view.time.max(lags).values[before];
    if (!is_known(lag)) continue;
    suspects[key] = {.text = fmt::format("Before it led {}, {} was out of sync by {} records.", partition_name(key),
                                         node.name(), number_text(lag)),
                     .metric = metric,
                     .value = lag};
  }
  // A replica may also have caught up between two scrapes. The topic's setting then narrows the choice.
  if (static_cast<double>(suspects.size()) > elections) {
    std::erase_if(suspects, [&view](const auto& one) {
      const auto setting =
          view.metrics.select("squall_topic_setting", {{"topic", one.first.first}, {"name", "unclean.leader.election.enable"}});
      return !(view.time.max(setting).max(view.time.all()) > 0);
    });
  }
  if (static_cast<double>(suspects.size()) <= elections) found.merge(suspects);
}

void name_elected_partitions(const ElectedPartitions& partitions, Candidate& one) {
  std::set<std::string_view> topics;
  std::size_t listed = 0;
  for (const auto& [key, evidence] : partitions) {
    topics.insert(key.first);
    if (listed++ < elected_partitions_listed_max) one.finding.evidence.push_back(evidence);
  }
  one.topics.assign(topics.begin(), topics.end());
  one.finding.scope.topics.assign(topics.begin(), topics.end());
  std::string name = "A partition";
  one.finding.subject = "cluster";
  if (partitions.size() == 1) {
    name = "Partition " + partition_name(partitions.begin()->first);
    one.finding.subject = "partition:" + partition_name(partitions.begin()->first);
  } else if (!partitions.empty()) {
    name = fmt::format("{} partitions", partitions.size());
    if (topics.size() == 1) one.finding.subject = fmt::format("topic:{}", *topics.begin());
  }
  one.finding.summary = name + " got a leader from outside the ISR, so acknowledged records may be lost.";
}

}  // namespace

Candidates find_unclean_elections(const ClusterView& view) {
  Candidate one;
  Finding& finding = one.finding;
  ElectedPartitions partitions;
  for (const NodeView& node : view.nodes) {
    const Signal elections = counted_events(view, node, view.series_of(node, family::elections.family));
    const double count = elections.sum(view.time.all());
    if (!(count >= 1)) continue;
    finding.evidence.push_back({.text = fmt::format("Unclean elections counted by {}: {}.", node.name(), number_text(count)),
                                .metric = std::string{family::elections.family},
                                .value = count});
    // Kafka counts them on its controllers, and Squall on the new leader.
    if (view.cluster.software != "kafka") finding.scope.nodes.push_back(node.id);
    for (std::size_t point = 1; point < elections.values.size(); ++point) {
      if (!(elections.values[point] >= 1)) continue;
      const TimeMs before_ms = view.time.time_of(point - 1);
      finding.since_ms = std::min(finding.since_ms.value_or(before_ms), before_ms);
      add_fallen_partitions(view, point, elections.values[point], partitions);
      add_partitions_led_from_behind(view, node, point, elections.values[point], partitions);
    }
  }
  if (finding.evidence.empty()) return {};
  name_elected_partitions(partitions, one);
  finding.severity = Severity::critical;
  finding.remedy = fmt::format(
      "{} Produce the lost records again, and check consumers that had read them. Keep unclean.leader.election.enable off "
      "unless a loss is acceptable.",
      view.cluster.software == "kafka" ? "The controller's log names every partition."
                                       : "The events loss-possible and logs-compared name every partition and offset.");
  return {std::move(one)};
}

}  // namespace squall::doctor
