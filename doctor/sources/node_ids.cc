#include "doctor/sources/node_ids.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

namespace squall::doctor {
namespace {

std::optional<std::int32_t> parse_id_label(std::string_view text) {
  std::int32_t id = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), id);
  return error == std::errc{} && end == text.data() + text.size() && id >= 0 ? std::optional{id} : std::nullopt;
}

void add_ids_from_label(const SeriesSet& set, std::string_view metric, std::string_view label, NodeIds& ids) {
  for (const Series* series : set.select(metric)) {
    const std::optional<std::int32_t> id = parse_id_label(series->label(label));
    if (id && series->label("roles") != "zookeeper") ids.emplace(series->label("instance"), NodeId{*id});
  }
}

// Adds the instances that have exactly one candidate, which no other instance has.
void add_unambiguous_ids(const std::map<std::string_view, std::set<NodeId>>& candidates, NodeIds& ids) {
  std::map<NodeId, std::size_t> claims;
  for (const auto& [instance, id] : ids) ++claims[id];
  for (const auto& [instance, nodes] : candidates) {
    if (ids.contains(instance)) continue;
    for (const NodeId node : nodes) ++claims[node];
  }
  for (const auto& [instance, nodes] : candidates) {
    if (nodes.size() == 1 && claims[*nodes.begin()] == 1) ids.emplace(instance, *nodes.begin());
  }
}

void add_ids_from_leadership(const SeriesSet& jmx, const ClusterInfo& cluster, NodeIds& ids) {
  std::map<std::string_view, std::set<NodeId>> candidates;
  for (const Series* series : jmx.select("kafka.cluster.partition.replicascount")) {
    const auto topic = cluster.topics.find(series->label("topic"));
    if (series->last().value <= 0 || topic == cluster.topics.end()) continue;
    const auto partition = topic->second.partitions.find(parse_id_label(series->label("partition")).value_or(-1));
    if (partition != topic->second.partitions.end() && partition->second.leader) {
      candidates[series->label("instance")].insert(*partition->second.leader);
    }
  }
  add_unambiguous_ids(candidates, ids);
}

void add_ids_from_hosts(const std::set<std::string_view>& instances, const ClusterInfo& cluster, NodeIds& ids) {
  const auto host_of = [](std::string_view address) { return address.substr(0, address.rfind(':')); };
  std::map<std::string_view, std::set<NodeId>> candidates;
  for (const std::string_view instance : instances) {
    for (const auto& [id, node] : cluster.nodes) {
      if (!node.address.empty() && host_of(node.address) == host_of(instance)) candidates[instance].insert(id);
    }
  }
  add_unambiguous_ids(candidates, ids);
}

}  // namespace

std::set<std::string_view> kafka_instances(const SeriesSet& jmx) {
  std::set<std::string_view> instances;
  for (const std::string_view name : jmx.names()) {
    if (!name.starts_with("kafka.")) continue;
    for (const Series* series : jmx.select(name)) instances.insert(series->label("instance"));
  }
  return instances;
}

std::expected<NodeIds, std::string> find_node_ids(const RawMetrics& raw, const std::map<NodeId, std::string>& named,
                                                  const ClusterInfo& cluster) {
  NodeIds ids;
  add_ids_from_label(raw.squall, "squall_node_info", "node_id", ids);
  add_ids_from_label(raw.jmx, "kafka.server.app_info.start_time_ms", "id", ids);
  for (const auto& [id, instance] : named) {
    const NodeId exported = ids.emplace(instance, id).first->second;
    if (exported == id) continue;
    return std::unexpected{
        fmt::format("--metrics-endpoint: {} is node {}, not node {}", instance, exported.value(), id.value())};
  }
  for (const std::string_view metric : raw.jmx.names()) {
    if (!metric.starts_with("kafka.server.replicamanager.") && !metric.starts_with("kafka.controller.")) continue;
    for (const std::string_view label : {"nodeid", "brokerid"}) add_ids_from_label(raw.jmx, metric, label, ids);
  }
  add_ids_from_leadership(raw.jmx, cluster, ids);
  add_ids_from_hosts(kafka_instances(raw.jmx), cluster, ids);
  return ids;
}

}  // namespace squall::doctor
