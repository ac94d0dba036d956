// Causes in the placement of partitions and the settings of topics. One scrape is enough for them.
#include <fmt/core.h>

#include <algorithm>

#include "core/base/plural.h"
#include "core/base/text.h"
#include "tools/doctor/diagnosis/liveness.h"
#include "tools/doctor/diagnosis/node_signals.h"
#include "tools/doctor/diagnosis/partition_counts.h"
#include "tools/doctor/diagnosis/rules.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

// The usual sizing advice for one broker.
constexpr double replicas_per_broker_max = 4000;

std::size_t smallest_replication_factor(const TopicInfo& topic) {
  std::size_t smallest = 0;
  for (const auto& [index, partition] : topic.partitions) {
    if (smallest == 0 || (!partition.replicas.empty() && partition.replicas.size() < smallest))
      smallest = partition.replicas.size();
  }
  return smallest;
}

bool is_on_one_rack(const ClusterInfo& cluster, const PartitionInfo& partition) {
  const auto rack = [&cluster](NodeId id) { return cluster.nodes.contains(id) ? cluster.nodes.at(id).rack : std::string{}; };
  if (partition.replicas.size() < 2) return false;
  const std::string first = rack(partition.replicas.front());
  const auto is_elsewhere = [&first](const auto& node) {
    return node.second.is_broker && !node.second.rack.empty() && node.second.rack != first;
  };
  return !first.empty() && std::ranges::all_of(partition.replicas, [&](NodeId id) { return rack(id) == first; }) &&
         std::ranges::any_of(cluster.nodes, is_elsewhere);
}

Candidate durability_risks(const ClusterView& view, const std::string& name, const TopicInfo& topic, SeriesList acks) {
  Candidate one{
      .finding = {.subject = "topic:" + name,
                  .summary = fmt::format("One failure can lose acknowledged records of topic {}, or stop its writes.", name)}};
  const auto add = [&one](std::string text, double value, double weight, const std::string& remedy) {
    one.finding.evidence.push_back({.text = std::move(text), .value = value});
    one.finding.remedy += (one.finding.remedy.empty() ? "" : " ") + remedy;
    one.strength += weight;
  };
  const auto alter = [&name](std::string_view setting) {
    return fmt::format("Run `kafka-configs.sh --alter --topic {} --add-config {}`.", shell_quoted(name), setting);
  };
  const auto factor = static_cast<double>(smallest_replication_factor(topic));
  const double min_isr = numeric_setting(topic.settings, "min.insync.replicas");
  const auto unclean = topic.settings.find("unclean.leader.election.enable");
  if (factor == 1 && view.broker_count() > 1) {
    add(fmt::format("Its replication factor is 1, in a cluster of {} brokers.", view.broker_count()), 1, 4,
        "Add replicas with kafka-reassign-partitions.sh.");
  }
  if (factor < 2) return one;
  if (unclean != topic.settings.end() && unclean->second == "true") {
    add("unclean.leader.election.enable is true, so a replica that lacks records can become the leader.", 1, 3,
        alter("unclean.leader.election.enable=false"));
  }
  if (min_isr == 1 && factor >= 3) {
    add(fmt::format("min.insync.replicas is 1 with {} replicas, so acks=all can mean one copy.", factor), 1, 1,
        alter("min.insync.replicas=2"));
  } else if (min_isr >= factor) {
    add(fmt::format("min.insync.replicas is {} with {} replicas, so acks=all fails when one broker stops.", min_isr, factor),
        min_isr, 1,
        factor >= 3 ? alter(fmt::format("min.insync.replicas={}", factor - 1))
                    : "Add a replica with kafka-reassign-partitions.sh.");
  }
  const auto weak = std::ranges::find_if(acks, [](const Series* series) { return series->last().value >= 0; });
  if (weak != acks.end()) {
    add(fmt::format("Client {} writes with acks={}.", (*weak)->label("client"), (*weak)->last().value), (*weak)->last().value,
        2, "Set acks=all on its producers.");
  }
  const auto on_one_rack = std::ranges::count_if(
      topic.partitions, [&view](const auto& entry) { return is_on_one_rack(view.cluster, entry.second); });
  if (on_one_rack > 0) {
    add(fmt::format("All replicas of {} are on one rack.", counted(on_one_rack, "partition")), static_cast<double>(on_one_rack),
        1, "Spread the replicas over racks with kafka-reassign-partitions.sh.");
  }
  return one;
}

// Leaders return by themselves within leader.imbalance.check.interval.seconds after a restarted broker has caught up.
bool will_leaders_return(const ClusterView& view) {
  double oldest = 0;
  for (const NodeView& node : view.nodes) oldest = std::fmax(oldest, node.uptime_seconds);
  return has_broker_in_restart(view) || std::ranges::any_of(view.nodes, [&](const NodeView& node) {
           const auto automatic = node.info->settings.find("auto.leader.rebalance.enable");
           if (!node.info->is_broker || (automatic != node.info->settings.end() && automatic->second == "false")) return false;
           const bool has_restarted = node.restarts.max(view.time.all()) > 0 || node.uptime_seconds < oldest - 30;
           return has_restarted && node.uptime_seconds < 300 + planned_restart_seconds;
         });
}

}  // namespace

Candidates find_leader_skew(const ClusterView& view) {
  std::map<NodeId, double> led;
  double total = 0;
  double not_preferred = 0;
  bool knows_preferred = true;
  for (const auto& [name, topic] : view.cluster.topics) {
    for (const auto& [index, partition] : topic.partitions) {
      if (!partition.leader || is_internal_topic(name)) continue;
      ++led[*partition.leader];
      ++total;
      knows_preferred = knows_preferred && !partition.replicas.empty();
      not_preferred += !partition.replicas.empty() && partition.replicas.front() != partition.leader ? 1 : 0;
    }
  }
  // A broker without replicas has just been added or drained.
  const auto is_live_broker = [&view](const NodeView& node) {
    return node.info->is_broker && node.info->is_alive != false &&
           last_reported(node, view.time.max(view.series_of(node, "squall_broker_partitions"))) != 0;
  };
  const auto brokers = static_cast<double>(std::ranges::count_if(view.nodes, is_live_broker));
  if (brokers < 2 || led.empty() || ((not_preferred > 0 || !knows_preferred) && will_leaders_return(view))) return {};
  if (view.time.max(view.metrics.select("squall_controller_reassigning_partitions")).latest() > 0) return {};
  const auto [id, count] = *std::ranges::max_element(led, {}, [](const auto& entry) { return entry.second; });
  const NodeView* node = view.node(std::to_string(id.value()));
  const double others = (total - count) / (brokers - 1);
  if (node == nullptr || count < 2.5 * others || count < total / brokers + 3) return {};
  const Signal leaders = view.time.max(view.series_of(*node, "squall_broker_leader_partitions"));
  Finding finding{
      .subject = node->subject(),
      .summary = fmt::format("Far more partitions are led by {} than by the other brokers.", node->name()),
      .evidence = {{.text = fmt::format("It leads {} of {} partitions, against a mean of {} on the others.", number_text(count),
                                        number_text(total), number_text(others)),
                    .metric = "squall_broker_leader_partitions",
                    .value = count,
                    .reference = others},
                   {.text =
                        fmt::format("Partitions that are not led by their preferred replica: {}.", number_text(not_preferred)),
                    .metric = "squall_controller_preferred_leader_imbalance",
                    .value = not_preferred}},
      .remedy = not_preferred > 0 ? "Run `kafka-leader-election.sh --election-type preferred --all-topic-partitions`, and set "
                                    "auto.leader.rebalance.enable=true."
                                  : "Spread the preferred leaders with kafka-reassign-partitions.sh, then run "
                                    "`kafka-leader-election.sh --election-type preferred --all-topic-partitions`.",
      .since_ms = view.time.onset(leaders, 0.9 * leaders.latest())};
  if (!knows_preferred) finding.evidence.pop_back();
  const bool is_standing = !finding.since_ms;
  return {{.finding = std::move(finding), .strength = count, .node = node, .is_risk = is_standing}};
}

Candidates find_over_partitioning(const ClusterView& view) {
  const auto brokers = static_cast<double>(std::max<std::size_t>(view.broker_count(), 1));
  const Signal gauge = view.time.sum(view.metrics.select("squall_broker_partitions"));
  double replicas = 0;
  for (const auto& [name, topic] : view.cluster.topics) {
    for (const auto& [index, partition] : topic.partitions)
      replicas += static_cast<double>(partition.replicas.size() + partition.scraped_replicas.size());
  }
  const double each = std::fmax(replicas, gauge.latest()) / brokers;
  // A client that creates topics in a loop is worth stopping before it reaches the limit.
  const double before = gauge.max({0, std::min<std::size_t>(3, gauge.values.size())}) / brokers;
  const double limit =
      before > 0 ? std::min(replicas_per_broker_max, std::max(4 * before, before + 500)) : replicas_per_broker_max;
  const bool has_multiplied = gauge.latest() / brokers > limit && before <= limit;
  if (each <= replicas_per_broker_max && !has_multiplied) return {};
  Finding finding{.subject = "cluster",
                  .summary = "The brokers hold so many partitions that failovers and restarts take long.",
                  .evidence = {{.text = fmt::format("Each broker holds {} replicas on average.", number_text(each)),
                                .metric = "squall_broker_partitions",
                                .value = each,
                                .reference = replicas_per_broker_max}},
                  .remedy =
                      "Add brokers or delete unused topics. Partitions cannot be removed: create a smaller topic with "
                      "`kafka-topics.sh --create --partitions N` and move the clients to it. Check num.partitions.",
                  .since_ms = view.time.onset(gauge, std::min(limit, 1.5 * before) * brokers)};
  if (each <= replicas_per_broker_max) {
    finding.summary = fmt::format("The number of replicas has grown {}-fold in {}.", number_text(each / before),
                                  duration_text(view.time.window().seconds()));
  }
  const auto largest =
      std::ranges::max_element(view.cluster.topics, {}, [](const auto& topic) { return topic.second.partitions.size(); });
  if (largest != view.cluster.topics.end()) {
    const std::size_t count = largest->second.partitions.size();
    finding.subject = "topic:" + largest->first;
    finding.evidence.push_back(
        {.text = fmt::format("The largest topic, {}, has {}.", largest->first, counted(count, "partition")),
         .metric = "squall_topic_partitions",
         .value = static_cast<double>(count)});
  }
  return {{.finding = std::move(finding), .strength = each, .is_risk = true}};
}

Candidates find_risky_durability(const ClusterView& view) {
  Candidates found;
  auto acks = by_label(view.metrics.select("squall_client_acks"), "topic");
  for (const auto& [name, topic] : view.cluster.topics) {
    Candidate one = durability_risks(view, name, topic, acks[name]);
    one.is_risk = true;
    one.topics = {name};
    if (is_internal_topic(name)) one.strength /= 10;
    if (!one.finding.evidence.empty()) found.push_back(std::move(one));
  }
  return found;
}

}  // namespace squall::doctor
