// Partitions that lack in-sync replicas or a leader.
#include <fmt/format.h>

#include <algorithm>

#include "tools/doctor/diagnosis/liveness.h"
#include "tools/doctor/diagnosis/node_findings.h"
#include "tools/doctor/diagnosis/partition_counts.h"
#include "tools/doctor/diagnosis/server_rules.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

// Counts the runs of points with events. Events that go on without a break count once in ten seconds.
std::size_t count_episodes(const Timeline& time, const Signal& events) {
  std::size_t count = 0;
  double quiet_until = 0;
  for (std::size_t i = 0; i < events.values.size(); ++i) {
    const double seconds = static_cast<double>(i) * time.step_seconds();
    if (!(events.values[i] > 0) || seconds < quiet_until) continue;
    ++count;
    quiet_until = seconds + 10;
  }
  return count;
}

// A broker also leaves ISRs when it restarts, and when a reassignment takes replicas from it.
void erase_planned_shrinks(const ClusterView& view, const NodeView& node, Signal& shrinks) {
  const Signal replicas = view.time.max(view.series_of(node, "squall_broker_partitions")).changes();
  const std::size_t size = shrinks.values.size();
  const std::size_t margin = view.time.last(15).size();
  const bool has_stopped = stop_count(node, view.time.all()) > 0;
  for (std::size_t i = 0; i < size; ++i) {
    const Points around{i - std::min(i, margin), std::min(size, i + margin + 1)};
    const bool is_stopped = has_stopped && node.scraped.min(around) == 0;
    if (is_stopped || node.restarts.max(around) > 0 || replicas.min(around) < 0) shrinks.values[i] = 0;
  }
}

Evidence count_evidence(double count, double total, std::string_view state, const std::string& example, std::string metric) {
  return {.text = fmt::format("Partitions {}: {} of {}{}.", state, number_text(count), number_text(total),
                              example.empty() ? "" : ", such as " + example),
          .metric = std::move(metric),
          .value = count,
          .reference = total};
}

// The controller only counts offline partitions. These have no known leader, or one that is out of service.
std::vector<PartitionKey> partitions_without_live_leader(const ClusterView& view) {
  std::vector<PartitionKey> keys;
  for (const auto& [name, topic] : view.cluster.topics) {
    for (const auto& [index, partition] : topic.partitions) {
      const auto leader = view.cluster.nodes.find(partition.leader.value_or(no_node));
      if (!partition.leader || (leader != view.cluster.nodes.end() && leader->second.is_alive == false))
        keys.emplace_back(name, index);
    }
  }
  return keys;
}

}  // namespace

Candidates find_isr_churn(const ClusterView& view) {
  Candidates found;
  const Timeline& time = view.time;
  const Signal expands = time.growth(view.metrics.select("squall_broker_isr_expands_total"));
  const auto add = [&](const NodeView* follower, Signal shrinks, std::string metric) {
    for (const NodeView& node : view.nodes) {
      if (follower == nullptr ? node.info->is_broker : follower == &node) erase_planned_shrinks(view, node, shrinks);
    }
    const std::size_t episodes = count_episodes(time, shrinks);
    const double count = shrinks.sum(time.all());
    if (!(shrinks.sum(time.recent()) > 0) || expands.sum(time.after_earlier()) == 0) return;
    if (episodes < 3) return;
    Finding finding{
        .subject = follower != nullptr ? follower->subject() : "cluster",
        .summary = follower != nullptr ? fmt::format("The replicas of {} keep leaving and rejoining the ISR.", follower->name())
                                       : "Replicas keep leaving and rejoining the ISR.",
        .evidence = {{.text = fmt::format("The ISR shrank {} times in {} separate episodes within {}.", number_text(count),
                                          episodes, duration_text(time.seconds(time.all()))),
                      .metric = std::move(metric),
                      .value = count}},
        .remedy =
            "Check the follower's network for packet loss and its log for restarts. If it only falls behind in bursts, raise "
            "num.replica.fetchers or replica.lag.time.max.ms.",
        .since_ms = time.first_time(shrinks, 0.01)};
    found.push_back({.finding = std::move(finding), .strength = count, .node = follower});
  };
  for (const auto& [id, series] : by_label(view.metrics.select("squall_follower_isr_shrinks_total"), "follower")) {
    if (const NodeView* node = view.node(id)) add(node, time.growth(series), "squall_follower_isr_shrinks_total");
  }
  if (!view.metrics.has("squall_follower_isr_shrinks_total")) {
    add(nullptr, time.growth(view.metrics.select("squall_broker_isr_shrinks_total")), "squall_broker_isr_shrinks_total");
  }
  return found;
}

Candidates find_offline_partitions(const ClusterView& view) {
  const PartitionCounts counts = count_partitions(view);
  const Signal offline = view.time.max(view.metrics.select("squall_controller_offline_partitions"));
  if (counts.offline == 0) return {};
  Finding finding{.subject = "cluster",
                  .severity = Severity::critical,
                  .summary = "Some partitions have no leader, and can be neither written nor read.",
                  .evidence = {count_evidence(counts.offline, counts.total, "without a leader", counts.offline_example,
                                              "squall_controller_offline_partitions")},
                  .remedy =
                      "Bring back a broker of their last ISR; `kafka-topics.sh --describe --unavailable-partitions` lists "
                      "them. As a last resort, `kafka-leader-election.sh --election-type unclean` elects another replica and "
                      "loses records.",
                  .since_ms = view.time.onset(offline, 1)};
  const std::vector<PartitionKey> keys = partitions_without_live_leader(view);
  std::vector<std::string> names;
  std::vector<std::string_view> topics;
  for (const PartitionKey& key : keys) {
    if (names.size() < 5) names.push_back(partition_name(key));
    if (static_cast<double>(keys.size()) == counts.offline) topics.push_back(key.first);
  }
  if (keys.size() > (counts.offline_example.empty() ? 0U : 1U)) {
    finding.evidence.push_back(
        {.text = fmt::format("No live leader was seen for {}{}.", fmt::join(names, ", "),
                             keys.size() > names.size() ? fmt::format(" and {} more", keys.size() - names.size()) : ""),
         .metric = "squall_partition_leader",
         .value = static_cast<double>(keys.size())});
  }
  return {{.finding = std::move(finding), .topics = std::move(topics)}};
}

Candidates find_under_replication(const ClusterView& view) {
  const PartitionCounts counts = count_partitions(view);
  const Signal gauge = view.time.sum(view.metrics.select("squall_broker_under_replicated_partitions"));
  if (counts.under_replicated == 0) return {};
  if (counts.under_min_isr == 0 && (gauge.min(closing_points(view.time, 20)) == 0 || has_broker_in_restart(view))) return {};
  Finding finding{.subject = "cluster",
                  .summary = "Some replicas are out of sync.",
                  .evidence = {count_evidence(counts.under_replicated, counts.total, "with a replica outside the ISR",
                                              counts.under_replicated_example, "squall_broker_under_replicated_partitions")},
                  .remedy =
                      "`kafka-topics.sh --describe --under-replicated-partitions` shows which broker is missing. Restart no "
                      "other broker until it has caught up.",
                  .since_ms = view.time.onset(gauge, 1)};
  if (counts.under_min_isr > 0) {
    finding.severity = Severity::critical;
    finding.evidence.push_back(count_evidence(counts.under_min_isr, counts.total,
                                              "below min.insync.replicas, which reject acks=all", "",
                                              "squall_broker_under_min_isr_partitions"));
  }
  return {{.finding = std::move(finding)}};
}

Candidates find_strict_min_isr(const ClusterView& view) {
  const Timeline& time = view.time;
  const Signal rejected =
      time.rate(view.metrics.select("squall_broker_request_errors_total", {{"error", "NOT_ENOUGH_REPLICAS"}}));
  const Signal below = time.sum(view.metrics.select("squall_broker_under_min_isr_partitions"));
  if (!(rejected.max(closing_points(time, 30)) > 0)) return {};
  const double under_replicated = count_partitions(view).under_replicated;
  Candidates found;
  for (const auto& [name, topic] : view.cluster.topics) {
    const double min_isr = numeric_setting(topic.settings, "min.insync.replicas");
    double blocked = 0;
    for (const auto& [index, partition] : topic.partitions) {
      const auto factor = static_cast<double>(partition.replicas.size());
      const auto in_sync = static_cast<double>(partition.isr.size());
      // Newer brokers cap the setting at the replication factor, so a full ISR counts only if no other is too small.
      const bool is_blocked = in_sync == factor - 1 || (in_sync == factor && under_replicated == 0);
      if (in_sync > 0 && in_sync < min_isr && is_blocked) ++blocked;
    }
    if (blocked == 0) continue;
    found.push_back(
        {.finding = {.subject = "topic:" + name,
                     .severity = Severity::critical,
                     .summary = fmt::format(
                         "Topic {} rejects acks=all writes, because its min.insync.replicas leaves no replica to spare.", name),
                     .evidence = {count_evidence(
                         blocked, static_cast<double>(topic.partitions.size()),
                         fmt::format("below min.insync.replicas={} with at most one replica missing", min_isr), "",
                         "squall_broker_under_min_isr_partitions")},
                     .remedy = "Set min.insync.replicas to one less than the replication factor with `kafka-configs.sh "
                               "--alter`, or add replicas.",
                     .since_ms = below.latest() > 0 ? time.onset(below, 1) : time.first_time(rejected, 0.001)},
         .strength = is_internal_topic(name) ? 0 : blocked,
         .topics = {name}});
  }
  return found;
}

}  // namespace squall::doctor
