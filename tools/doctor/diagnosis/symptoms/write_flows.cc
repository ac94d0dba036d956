#include "tools/doctor/diagnosis/symptoms/write_flows.h"

#include <fmt/core.h>

#include <algorithm>

#include "tools/doctor/diagnosis/symptoms/episodes.h"

namespace squall::doctor {
namespace {

// A failover after a crash takes up to 20 s.
constexpr double write_stop_seconds_min = 30;
constexpr double stopped_flow_share = 0.02;
// Thousands of flows are tested at every point, so a silence must be this many standard deviations from chance.
constexpr double write_stop_deviations_min = 5;

double flow_deviation(const Signal& rate, Points points) {
  const double median = rate.median(points);
  std::vector<double> distances;
  for (std::size_t i = points.begin; i < points.end; ++i) distances.push_back(std::abs(rate.values[i] - median));
  return 1.5 * median_of(std::move(distances));
}

// The sum is unknown where the partitions with most of the traffic were not scraped.
WriteFlow flow_of_partitions(const ClusterView& view, WriteFlow flow, const std::vector<PartitionKey>& keys) {
  flow.partitions = keys;
  flow.records_per_second = view.time.blank();
  std::vector<double> seen(view.time.all().size());
  double total = 0;
  for (const PartitionKey& key : keys) {
    const Signal& rate = view.partitions.at(key).records_per_second;
    const double weight = rate.sum(view.time.all());
    flow.records_per_second.add(rate);
    total += weight;
    for (std::size_t i = 0; i < seen.size(); ++i) seen[i] += is_known(rate.values[i]) ? weight : 0;
    if (flow.topics.empty() || flow.topics.back() != key.first) flow.topics.push_back(key.first);
  }
  for (std::size_t i = 0; i < seen.size(); ++i) {
    if (seen[i] < total / 2) flow.records_per_second.values[i] = unknown;
  }
  return flow;
}

// False for a sticky partitioner at a low rate, and after partitions were added. Both move traffic between partitions.
bool is_spread_steadily(const ClusterView& view, const std::vector<PartitionKey>& keys) {
  const Points start{1, std::min(view.time.all().end, std::max<std::size_t>(3, view.time.last(60).size() + 1))};
  std::size_t steady = 0;
  for (const PartitionKey& key : keys) {
    const double lowest = view.partitions.at(key).records_per_second.min(start);
    if (!is_known(lowest)) return false;
    steady += lowest > 0 ? 1U : 0U;
  }
  return 4 * steady >= 3 * keys.size();
}

// Some exporter rules have rates by topic, but no offsets.
std::vector<WriteFlow> flows_from_counters(const ClusterView& view) {
  std::vector<WriteFlow> flows{{.subject = "cluster", .title = "to the cluster", .records_per_second = view.time.blank()}};
  for (const auto& [topic, series] : by_label(view.metrics.select("squall_topic_produced_records_total"), "topic")) {
    if (is_internal_topic(topic)) continue;
    flows.push_back({.kind = WriteFlow::Kind::topic,
                     .subject = fmt::format("topic:{}", topic),
                     .title = fmt::format("to topic {}", topic),
                     .records_per_second = view.time.rate(series),
                     .topics = {topic}});
    flows.front().records_per_second.add(flows.back().records_per_second);
    if (flows.back().records_per_second.max(view.time.all()) > 0) flows.front().topics.push_back(topic);
  }
  return flows;
}

}  // namespace

const NodeView* leading_node(const ClusterView& view, const PartitionKey& key) {
  const auto topic = view.cluster.topics.find(key.first);
  if (topic == view.cluster.topics.end() || !topic->second.partitions.contains(key.second)) return nullptr;
  const PartitionInfo& partition = topic->second.partitions.at(key.second);
  if (!partition.leader && partition.replicas.empty()) return nullptr;
  const auto found = std::ranges::find(view.nodes, partition.leader ? *partition.leader : partition.replicas[0], &NodeView::id);
  return found == view.nodes.end() ? nullptr : &*found;
}

std::vector<WriteFlow> write_flows(const ClusterView& view) {
  using enum WriteFlow::Kind;
  if (view.partitions.empty()) return flows_from_counters(view);
  std::vector<PartitionKey> written;
  std::map<std::string_view, std::vector<PartitionKey>> by_topic;
  for (const auto& [key, one] : view.partitions) {
    if (is_internal_topic(key.first) || !(one.records_per_second.max(view.time.all()) > 0)) continue;
    written.push_back(key);
    by_topic[key.first].push_back(key);
  }
  std::vector<WriteFlow> flows;
  const auto add = [&](WriteFlow::Kind kind, std::string subject, std::string title, const std::vector<PartitionKey>& keys) {
    flows.push_back(flow_of_partitions(view, {.kind = kind, .subject = std::move(subject), .title = std::move(title)}, keys));
  };
  add(cluster, "cluster", "to the cluster", written);
  std::map<const NodeView*, std::vector<PartitionKey>> by_leader;
  for (const auto& [name, keys] : by_topic) {
    add(topic, fmt::format("topic:{}", name), fmt::format("to topic {}", name), keys);
    if (!is_spread_steadily(view, keys)) continue;
    for (const PartitionKey& key : keys) by_leader[leading_node(view, key)].push_back(key);
  }
  for (const auto& [leader, keys] : by_leader) {
    if (leader == nullptr || keys.size() < 2) continue;
    add(node, leader->subject(), "to the partitions of " + leader->name(), keys);
    flows.back().node = leader;
  }
  for (const auto& [leader, keys] : by_leader) {
    for (const PartitionKey& key : keys) {
      if (stops_of(view.time, view.partitions.at(key).records_per_second).empty()) continue;
      add(partition, "partition:" + partition_name(key), "to partition " + partition_name(key), {key});
    }
  }
  for (const auto& [name, series] : by_label(view.metrics.select("squall_client_produced_records_total"), "client")) {
    WriteFlow flow{.kind = client,
                   .subject = fmt::format("client:{}", name),
                   .title = fmt::format("by client {}", name),
                   .records_per_second = view.time.rate(series),
                   .client = name};
    for (const auto& entry : by_label(series, "topic")) flow.topics.push_back(entry.first);
    if (!std::ranges::all_of(flow.topics, is_internal_topic)) flows.push_back(std::move(flow));
  }
  return flows;
}

std::vector<WriteStop> stops_of(const Timeline& time, const Signal& records_per_second) {
  const Signal& rate = records_per_second;
  const Points start{1, std::min(time.all().end, std::max<std::size_t>(3, time.last(60).size() / 2 + 1))};
  const double limit = stopped_flow_share * rate.median(start);
  if (!(limit > 0)) return {};
  std::vector<WriteStop> stops;
  Points steady{};
  for (const Points points : episodes_of(points_where(rate, [limit](double value) { return value <= limit; }), 1)) {
    if (!lasts_for(time, points, write_stop_seconds_min)) continue;
    if (stops.empty()) steady = {1, points.begin};
    if (points.begin < 3 || rate.share_at_least(limit, steady) < 0.75) return {};
    const double usual = rate.median(steady);
    const double deviation = std::max(flow_deviation(rate, steady), std::sqrt(usual / time.step_seconds()));
    const bool is_significant = usual * std::sqrt(static_cast<double>(points.size())) >= write_stop_deviations_min * deviation;
    // Bursts make the deviation large, but the flow between them can still be reliable.
    const bool had_floor = steady.size() >= 5 && rate.min({1, steady.end - 1}) * time.step_seconds() >= 25;
    if (!is_significant && !(had_floor && rate.median(points) == 0)) continue;
    // Producers give up on a record after two minutes.
    const double held = usual * std::min(time.seconds(points), 120.0);
    const Points after{points.end, std::min(time.all().end, points.end + std::max<std::size_t>(2, time.last(30).size()))};
    const double surplus = (rate.mean(after) - rate.max(steady)) * time.seconds(after);
    stops.push_back({.points = points, .usual_per_second = usual, .has_caught_up = surplus >= 0.3 * held});
  }
  return stops;
}

}  // namespace squall::doctor
