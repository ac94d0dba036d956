#include "tools/doctor/sources/node_ids.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "tools/doctor/model/node_names.h"
#include "tools/doctor/sources/scrape_clock.h"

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

std::set<std::string_view> broker_instances(const SeriesSet& jmx) {
  std::set<std::string_view> instances;
  for (const Series* series : jmx.select("kafka.server.replicamanager.partitioncount"))
    instances.insert(series->label("instance"));
  return instances;
}

void add_ids_from_hosts(const NodeTargets& nodes, const std::map<NodeId, std::string>& addresses, NodeIds& ids) {
  std::map<std::string_view, std::set<NodeId>> candidates;
  for (const auto& [instance, labels] : nodes) {
    const std::string pod = target_label(labels, TargetLabel::pod);
    for (const auto& [id, address] : addresses) {
      const std::string host = host_of_address(address);
      if (host == host_of_address(instance) || (!pod.empty() && (host + ".").starts_with(pod + ".")))
        candidates[instance].insert(id);
    }
  }
  add_unambiguous_ids(candidates, ids);
}

void add_last_free_id(const SeriesSet& jmx, const std::map<NodeId, std::string>& addresses, NodeIds& ids) {
  std::set<NodeId> unused;
  for (const auto& [id, address] : addresses) {
    if (!address.empty()) unused.insert(id);
  }
  for (const Series* series : jmx.select("kafka.controller.kafkacontroller.brokerregistrationstate")) {
    if (const auto id = node_id_of(series->label("broker"))) unused.insert(*id);
  }
  for (const auto& [instance, id] : ids) unused.erase(id);
  std::map<std::string_view, std::set<NodeId>> candidates;
  for (const std::string_view instance : broker_instances(jmx)) candidates[instance] = unused;
  add_unambiguous_ids(candidates, ids);
}

std::optional<NodeId> id_after_last_dash(std::string_view name) { return node_id_of(name.substr(name.rfind('-') + 1)); }

// Only Strimzi always numbers its pods by node id. Other charts add an offset.
std::optional<NodeId> id_from_target_labels(const Settings& labels) {
  if (const auto id = node_id_of(target_label(labels, TargetLabel::node_id))) return id;
  const bool is_strimzi = std::ranges::any_of(labels, [](const auto& label) { return label.first.starts_with("strimzi_io_"); });
  return is_strimzi ? id_after_last_dash(target_label(labels, TargetLabel::pod)) : std::nullopt;
}

// Counts the ids that `witness` gives at a few of the times at which `claim` is positive. It names `fixed`, or else its value.
void count_leader_votes(const Series& claim, const Series& witness, std::optional<NodeId> fixed,
                        std::map<NodeId, std::size_t>& votes) {
  const std::vector<Sample> samples = claim.samples();
  const TimeMs near_ms = std::max(scrape_interval_ms(claim), scrape_interval_ms(witness) / 2);
  const bool is_steady = claim.is_constant();
  for (std::size_t i = 0; i < samples.size(); i += samples.size() / 8 + 1) {
    // Around a change of leader, scrapes disagree.
    const bool is_inside = i > 0 && i + 1 < samples.size() && samples[i - 1].value > 0 && samples[i + 1].value > 0;
    if (samples[i].value <= 0 || (!is_steady && !is_inside)) continue;
    for (const Sample& seen : witness.samples({samples[i].time_ms - near_ms, samples[i].time_ms + near_ms})) {
      if (const std::optional<NodeId> id = fixed ? fixed : node_id_of(seen.value)) ++votes[*id];
    }
  }
}

}  // namespace

std::optional<NodeId> node_id_of(std::string_view text) {
  const std::optional<std::int32_t> id = parse_id_label(text);
  return id ? std::optional{NodeId{*id}} : std::nullopt;
}

std::optional<NodeId> node_id_of(double value) {
  return value >= 0 && value <= INT32_MAX ? std::optional{NodeId{static_cast<std::int32_t>(value)}} : std::nullopt;
}

std::string host_of_address(std::string_view address) {
  if (const std::size_t scheme = address.find("://"); scheme != std::string_view::npos) address.remove_prefix(scheme + 3);
  address = address.substr(0, address.find('/'));
  if (address.starts_with('[')) {
    address = address.substr(1, address.find(']') - 1);
  } else if (std::ranges::count(address, ':') == 1) {
    address = address.substr(0, address.find(':'));
  }
  return std::string{address == "localhost" || address == "::1" ? "127.0.0.1" : address};
}

NodeIds ids_of_leaders(const RawMetrics& raw) {
  std::map<std::pair<std::string_view, std::string_view>, std::vector<std::pair<const Series*, std::optional<NodeId>>>>
      witnesses;
  for (const Series* leader : raw.exporters.select("leader")) {
    witnesses[{leader->label(".topic"), leader->label(".partition")}].emplace_back(leader, std::nullopt);
  }
  // A follower's thread is named ReplicaFetcherThread-INDEX-LEADER.
  for (const Series* lag : raw.jmx.select("kafka.server.fetcherlagmetrics.consumerlag")) {
    const std::optional<NodeId> id = id_after_last_dash(lag->label("clientid"));
    if (id && lag->label("clientid").contains("ReplicaFetcherThread-"))
      witnesses[{lag->label("topic"), lag->label("partition")}].emplace_back(lag, id);
  }
  std::map<std::string_view, std::map<NodeId, std::size_t>> votes;
  for (const Series* claim : raw.jmx.select("kafka.cluster.partition.replicascount")) {
    if (claim->is_constant() && claim->last().value == 0) continue;
    for (const auto& [witness, id] : witnesses[{claim->label("topic"), claim->label("partition")}]) {
      count_leader_votes(*claim, *witness, id, votes[claim->label("instance")]);
    }
  }
  for (const Series* claim : raw.jmx.select("kafka.controller.kafkacontroller.activecontrollercount")) {
    for (const Series* leader :
         raw.jmx.select("kafka.server.raft_metrics.current_leader", {{"instance", claim->label("instance")}})) {
      count_leader_votes(*claim, *leader, std::nullopt, votes[claim->label("instance")]);
    }
  }
  NodeIds ids;
  for (const auto& [instance, counts] : votes) {
    std::size_t total = 0;
    for (const auto& [id, count] : counts) total += count;
    for (const auto& [id, count] : counts) {
      if (4 * count > 3 * total) ids.emplace(instance, id);
    }
  }
  return ids;
}

std::set<std::string_view> kafka_instances(const SeriesSet& jmx) {
  std::set<std::string_view> instances;
  for (const std::string_view name : jmx.names()) {
    if (!name.starts_with("kafka.")) continue;
    for (const Series* series : jmx.select(name)) instances.insert(series->label("instance"));
  }
  return instances;
}

std::expected<NodeIds, std::string> find_node_ids(const RawMetrics& raw, const NodeTargets& kafka_nodes,
                                                  const std::map<NodeId, std::string>& named, const ClusterInfo& cluster,
                                                  std::map<NodeId, std::string> addresses) {
  NodeIds ids;
  add_ids_from_label(raw.squall, "squall_node_info", "node_id", ids);
  add_ids_from_label(raw.jmx, "kafka.server.app_info.start_time_ms", "id", ids);
  for (const auto& [id, instance] : named) {
    const NodeId exported = ids.emplace(instance, id).first->second;
    if (exported == id) continue;
    return std::unexpected{
        fmt::format("--metrics-endpoint: {} is node {}, not node {}", instance, exported.value(), id.value())};
  }
  for (const auto& [instance, labels] : kafka_nodes) {
    if (const std::optional<NodeId> id = id_from_target_labels(labels)) ids.emplace(instance, *id);
  }
  if (std::ranges::all_of(kafka_nodes, [&ids](const auto& node) { return ids.contains(node.first); })) return ids;
  const NodeIds leaders = ids_of_leaders(raw);
  std::map<std::string_view, std::set<NodeId>> candidates;
  for (const auto& [instance, id] : leaders) candidates[instance] = {id};
  add_unambiguous_ids(candidates, ids);
  add_ids_from_leadership(raw.jmx, cluster, ids);
  for (const auto& [id, node] : cluster.nodes) {
    if (!node.address.empty()) addresses[id] = node.address;
  }
  add_ids_from_hosts(kafka_nodes, addresses, ids);
  add_last_free_id(raw.jmx, addresses, ids);
  return ids;
}

}  // namespace squall::doctor
