// Causes and symptoms in replication.
#include <fmt/core.h>

#include <algorithm>

#include "doctor/diagnosis/node_signals.h"
#include "doctor/diagnosis/partition_counts.h"
#include "doctor/diagnosis/rules.h"
#include "doctor/model/units.h"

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

// Whether a gauge has been positive for longer than a restart or an election takes. True if it was not seen.
bool has_lasted(const Timeline& time, const Signal& gauge, double seconds) {
  return !(gauge.min(time.last(std::min(seconds, time.seconds(time.recent())))) == 0);
}

bool is_restarting(const ClusterView& view) {
  return std::ranges::any_of(view.nodes, [&view](const NodeView& node) {
    const bool has_just_stopped = node.scraped.values.back() == 0 && node.scraped.max(view.time.last(15)) == 1;
    return has_just_stopped || (is_warming_up(node) && node.restarts.sum(view.time.all()) == 1);
  });
}

Evidence count_evidence(double count, double total, std::string_view state, const std::string& example, std::string metric) {
  return {.text = fmt::format("Partitions {}: {} of {}{}.", state, number_text(count), number_text(total),
                              example.empty() ? "" : ", such as " + example),
          .metric = std::move(metric),
          .value = count,
          .reference = total};
}

}  // namespace

Candidates find_isr_churn(const ClusterView& view) {
  Candidates found;
  const Timeline& time = view.time;
  const Signal expands = time.growth(view.metrics.select("squall_broker_isr_expands_total"));
  const auto add = [&](const NodeView* follower, const Signal& shrinks, std::string metric) {
    const std::size_t episodes = count_episodes(time, shrinks);
    const double count = shrinks.sum(time.all());
    if (!(shrinks.sum(time.recent()) > 0) || expands.sum(time.after_earlier()) == 0) return;
    double restarts = 0;
    for (const NodeView& node : view.nodes)
      restarts += follower == nullptr || follower == &node ? node.restarts.sum(time.all()) : 0;
    // One planned restart shrinks the ISR once, or twice if the leaders move back.
    if (static_cast<double>(episodes) < 3 + std::min(restarts, follower == nullptr ? restarts : 1)) return;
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
  return {{.finding = std::move(finding)}};
}

Candidates find_under_replication(const ClusterView& view) {
  const PartitionCounts counts = count_partitions(view);
  const Signal gauge = view.time.sum(view.metrics.select("squall_broker_under_replicated_partitions"));
  if (counts.under_replicated == 0) return {};
  if (counts.under_min_isr == 0 && (!has_lasted(view.time, gauge, 20) || is_restarting(view))) return {};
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

Candidates find_starving_reassignments(const ClusterView& view) {
  const Timeline& time = view.time;
  const Signal copied = time.rate(view.metrics.select("squall_broker_reassignment_received_bytes_total"));
  const double rate = copied.mean(time.recent());
  const double produced = time.rate(view.metrics.select("squall_topic_produced_bytes_total")).mean(time.recent());
  if (!(rate > 0) || copied.share_at_least(rate / 10, time.recent()) < 0.5 || rate < 0.25 * produced) return {};

  std::vector<Evidence> evidence{
      {.text = fmt::format("The reassignment copies {}/s{}.", bytes_text(rate),
                           is_known(produced) ? ", while producers write " + bytes_text(produced) + "/s" : ""),
       .metric = "squall_broker_reassignment_received_bytes_total",
       .value = rate,
       .reference = if_known(produced)}};
  // If the window has no time without the reassignment, there is no usual latency to compare with.
  const bool predates_window = copied.median(time.earlier()) >= rate / 10;
  for (const NodeView& node : view.nodes) {
    std::optional<Evidence> harm = slower_produce(view, node);
    const NodeComparison produce{.recent = produce_seconds(view, node).median(time.recent())};
    if (!harm && predates_window && produce.recent >= 0.25) {
      harm = produce.evidence(fmt::format("Produce requests to {} take", node.name()), "squall_broker_request_seconds",
                              duration_text);
    }

    if (harm && evidence.size() < 4) evidence.push_back(std::move(*harm));
  }
  if (evidence.size() == 1) return {};

  std::map<std::string_view, double> weights;
  for (const auto& [topic, series] : by_label(view.metrics.select("squall_topic_reassignment_sent_bytes_total"), "topic")) {
    weights[topic] = or_zero(time.growth(series).sum(time.recent()));
  }
  for (const Series* one : view.metrics.select("squall_partition_adding_replicas")) {
    weights[one->label("topic")] += or_zero(time.level(*one).sum(time.recent()));
  }
  for (const auto& [name, topic] : view.cluster.topics) {
    for (const auto& [index, partition] : topic.partitions) {
      if (!partition.adding.empty()) ++weights[name];
    }
  }
  const auto moved = std::ranges::max_element(weights, {}, [](const auto& entry) { return entry.second; });
  Finding finding{.subject = moved == weights.end() ? "cluster" : fmt::format("topic:{}", moved->first),
                  .summary = "A reassignment takes the network or disk bandwidth that clients need.",
                  .evidence = std::move(evidence),
                  .remedy =
                      "Throttle it with `kafka-reassign-partitions.sh --execute --additional --throttle BYTES_PER_SECOND`, "
                      "or cancel it with --cancel and move fewer partitions at a time.",
                  .since_ms = time.onset(copied, rate / 10)};
  return {{.finding = std::move(finding)}};
}

}  // namespace squall::doctor
