// The copying of whole replicas: reassignments, and brokers that rebuild their logs.
#include <fmt/core.h>

#include <algorithm>

#include "tools/doctor/diagnosis/liveness.h"
#include "tools/doctor/diagnosis/node_findings.h"
#include "tools/doctor/diagnosis/partition_counts.h"
#include "tools/doctor/diagnosis/server_rules.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

// The topic that is reassigned most, or the cluster if that is unknown.
std::string reassigned_subject(const ClusterView& view) {
  const Timeline& time = view.time;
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
  return moved == weights.end() ? "cluster" : fmt::format("topic:{}", moved->first);
}

// The lowest replication throttle of any broker. Unknown if there is none.
double lowest_replication_throttle(const ClusterView& view) {
  double lowest = unknown;
  for (const NodeView& node : view.nodes) {
    for (const char* name : {"leader.replication.throttled.rate", "follower.replication.throttled.rate"}) {
      if (const double rate = numeric_setting(node.info->settings, name); rate < 1e15) lowest = std::fmin(lowest, rate);
    }
  }
  return lowest;
}

Evidence replication_throttle_evidence(double rate) {
  return {.text = fmt::format("Replication is throttled to {}/s.", bytes_text(rate)),
          .metric = "squall_broker_setting",
          .value = rate};
}

// Evidence that a lag does not fall, or so slowly that it would last for days.
std::optional<Evidence> stagnant_lag(const Timeline& time, const Signal& lag, Points period) {
  const double before = lag.values[period.begin];
  const double now = lag.latest();
  const double seconds = time.seconds({period.begin + 1, period.end});
  if (!(before > 0 && (before - now) / seconds * 3 * 86400 < now)) return std::nullopt;
  return Evidence{.text = fmt::format("The replicas lack {} records, against {} records {} ago.", number_text(now),
                                      number_text(before), duration_text(seconds)),
                  .metric = "squall_partition_follower_lag_records",
                  .value = now,
                  .reference = before};
}

// Finds a throttle without a reassignment that keeps a running follower out of the ISR.
Candidates leftover_throttles(const ClusterView& view, Points period) {
  const Timeline& time = view.time;
  const double throttle = lowest_replication_throttle(view);
  if (!is_known(throttle)) return {};
  NodeCandidates found{view};
  for (const NodeView& node : view.nodes) {
    if (node.info->is_alive == false || !has_run_for(view, node, planned_restart_seconds)) continue;
    const Signal lag =
        time.sum(view.metrics.select("squall_partition_follower_lag_records", {{"follower", std::to_string(node.id.value())}}));
    const double rate = time.rate(view.series_of(node, "squall_broker_replication_received_bytes_total")).mean(period);
    std::optional<Evidence> stagnant = stagnant_lag(time, lag, period);
    if (!stagnant || !(rate >= throttle / 2)) continue;
    found.add(node, std::move(*stagnant), lag.latest(), time.first_time(lag, 1));
    found.add(node, replication_throttle_evidence(throttle), 0, std::nullopt);
  }
  return found.finish("A throttle that a reassignment has left behind keeps {} from catching up.",
                      "Remove it with `kafka-reassign-partitions.sh --verify`, or delete leader.replication.throttled.rate and "
                      "follower.replication.throttled.rate with kafka-configs.sh.");
}

}  // namespace

Candidates find_starving_reassignments(const ClusterView& view) {
  const Timeline& time = view.time;
  const Signal copied = time.rate(view.metrics.select("squall_broker_reassignment_received_bytes_total"));
  const double rate = copied.mean(time.recent());
  const double produced = time.rate(view.metrics.select("squall_topic_produced_bytes_total")).mean(time.recent());
  if (!(rate > 0) || !(current_level(time, copied) >= rate / 10) || rate < 0.25 * produced) return {};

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

    if (harm && harm->value >= 0.02 && evidence.size() < 4) evidence.push_back(std::move(*harm));
  }
  if (evidence.size() == 1) return {};

  Finding finding{.subject = reassigned_subject(view),
                  .summary = "A reassignment takes the network or disk bandwidth that clients need.",
                  .evidence = std::move(evidence),
                  .remedy =
                      "Throttle it with `kafka-reassign-partitions.sh --execute --additional --throttle BYTES_PER_SECOND`, "
                      "or cancel it with --cancel and move fewer partitions at a time.",
                  .since_ms = time.onset(copied, rate / 10)};
  return {{.finding = std::move(finding)}};
}

Candidates find_stuck_reassignments(const ClusterView& view) {
  const Timeline& time = view.time;
  // A throttled follower fetches in bursts, and a target may be restarting.
  const Points period = time.last(180 + time.step_seconds());
  if (time.seconds(period) < planned_restart_seconds) return {};
  const auto adding = view.metrics.select("squall_partition_adding_replicas");
  Signal moving = time.sum(adding);
  moving.raise_to(time.sum(view.metrics.select("squall_controller_reassigning_partitions")));
  if (!(moving.latest() > 0)) return leftover_throttles(view, period);
  if (moving.share_at_least(1, period) < 0.75 || !(moving.latest() >= moving.values[period.begin])) return {};

  // Partitions share the throttle, so only their sum shows progress.
  auto lags = by_partition(view.metrics.select("squall_partition_follower_lag_records"));
  Signal lag = time.blank();
  for (const auto& [key, series] : by_partition(adding)) {
    if (time.max(series).values[period.begin] > 0) lag.add(time.sum(lags[key]));
  }
  std::vector<Evidence> evidence;
  if (std::optional<Evidence> stagnant = stagnant_lag(time, lag, period)) evidence.push_back(std::move(*stagnant));
  const char* const copied = "squall_broker_reassignment_received_bytes_total";
  if (!is_known(lag.latest()) && moving.min(period) > 0 && time.growth(view.metrics.select(copied)).sum(period) == 0) {
    evidence.push_back(
        {.text = fmt::format("It has copied nothing for {}.", duration_text(time.seconds(period))), .metric = copied});
  }
  if (evidence.empty()) return {};
  if (const double throttle = lowest_replication_throttle(view); is_known(throttle))
    evidence.push_back(replication_throttle_evidence(throttle));
  return {{.finding = {.subject = reassigned_subject(view),
                       .summary = "A reassignment makes too little progress to finish.",
                       .evidence = std::move(evidence),
                       .remedy = "Check that its target brokers run (`kafka-reassign-partitions.sh --list`). Raise the "
                                 "throttle above the produce rate with --execute --additional --throttle, or use --cancel.",
                       .since_ms = time.first_time(moving, 1)}}};
}

Candidates find_replica_rebuilds(const ClusterView& view) {
  const Timeline& time = view.time;
  const Points last = closing_points(time, 60);
  const Signal degraded = time.sum(view.metrics.select("squall_broker_under_replicated_partitions"));
  if (!(lasting_level(degraded, last) > 0)) return {};
  const std::optional<Evidence> harm = slowest_produce(view, 0.05);
  const char* const metric = "squall_broker_replication_received_bytes_total";
  NodeCandidates found{view};
  for (const NodeComparison& one :
       compare_levels(view, [&](const NodeView& node) { return time.rate(view.series_of(node, metric)); })) {
    const NodeView& node = *one.node;
    if (node.info->is_alive == false || !(one.signal.mean(last) > 0)) continue;
    if (!has_run_for(view, node, harm ? 45 : planned_restart_seconds)) continue;
    // It must have been away, in the window or before it, and out of sync ever since.
    const Signal fenced = fenced_signal(view, node);
    std::size_t back = time.all().end - 1;
    while (back > 0 && node.restarts.values[back] == 0 && fenced.values[back] != 1) --back;
    if (degraded.min({back, time.all().end}) == 0) continue;
    const Signal lag =
        time.sum(view.metrics.select("squall_partition_follower_lag_records", {{"follower", std::to_string(node.id.value())}}));
    const bool is_only_suspect =
        !view.metrics.has("squall_partition_follower_lag_records") && std::ranges::all_of(view.nodes, is_scraped);
    const bool copies_fast = one.recent >= 2 * (back > 0 ? std::fmin(one.earlier, one.peers) : one.peers);
    if (is_only_suspect ? !copies_fast : !(lag.changes().mean(last) < 0 || (lag.latest() > 0 && copies_fast))) continue;
    if (time.rate(view.series_of(node, "squall_broker_reassignment_received_bytes_total")).mean(last) >
        one.signal.mean(last) / 2)
      continue;
    found.add(node, one.evidence("Each second it copies", metric, bytes_text), one.recent, time.onset(degraded, 1));
    if (const double gain = -lag.changes().latest() / time.step_seconds(); gain > 0) {
      found.add(node,
                {.text = fmt::format("It lacks {} records, which take {} at this rate.", number_text(lag.latest()),
                                     duration_text(lag.latest() / gain)),
                 .metric = "squall_partition_follower_lag_records",
                 .value = lag.latest()},
                0, std::nullopt);
    }
    if (harm) found.add(node, *harm, 0, std::nullopt);
    if (const double throttle = lowest_replication_throttle(view); is_known(throttle))
      found.add(node, replication_throttle_evidence(throttle), 0, std::nullopt);
  }
  return found.finish("The replicas of {} are being rebuilt after an absence or the loss of a disk.",
                      "Restart no other broker until it is in sync. If clients suffer, set a replication throttle; otherwise "
                      "raise num.replica.fetchers and remove any throttle.");
}

std::string_view needs_replication_bytes(const ClusterView& view) {
  if (view.metrics.has("squall_broker_replication_received_bytes_total")) return "";
  return view.cluster.software == "kafka" ? "no kafka.server:type=BrokerTopicMetrics,name=ReplicationBytesInPerSec"
                                          : needs_start_times(view);
}

}  // namespace squall::doctor
