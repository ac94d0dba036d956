#include "tools/doctor/sources/translation.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "tools/doctor/model/node_names.h"
#include "tools/doctor/sources/cluster_exporters.h"
#include "tools/doctor/sources/host_metrics.h"
#include "tools/doctor/sources/jmx_translation.h"
#include "tools/doctor/sources/node_identity.h"

namespace squall::doctor {
namespace {

constexpr std::int32_t first_placeholder_id = 2'000'000'000;

std::unexpected<std::string> several_clusters_error(const std::string& sign) {
  return std::unexpected{sign + ": give the sources of one cluster; with Prometheus, choose it by --selector"};
}

// Without ids, a second cluster shows only by its controller. With the same labels, that is a split brain instead.
std::optional<std::string> second_kafka_cluster(const SeriesSet& jmx) {
  const auto scope = [](const Series& series) {
    const Settings labels = labels_of(series);
    return std::tuple{series.label("job"),
                      series.label("env"),
                      series.label("app_kubernetes_io_instance"),
                      series.label("release"),
                      target_label(labels, TargetLabel::cluster),
                      target_label(labels, TargetLabel::pod_namespace)};
  };
  const Series* first = nullptr;
  for (const Series* active : jmx.select("kafka.controller.kafkacontroller.activecontrollercount")) {
    if (active->last().value != 1) continue;
    if (first == nullptr) first = active;
    const TimeMs end_ms = std::min(first->last().time_ms, active->last().time_ms);
    if (scope(*first) == scope(*active) || first->at(end_ms) != 1.0 || active->at(end_ms) != 1.0) continue;
    return fmt::format("{} and {} are the active controllers of different clusters", first->label("instance"),
                       active->label("instance"));
  }
  return std::nullopt;
}

// A plain `cluster` label proves nothing: it often names a Kubernetes cluster, and Kafka may span several.
std::optional<std::string> second_cluster_name(const NodeTargets& nodes, const SeriesSet& exporters) {
  for (const std::string_view label : {"strimzi_io_cluster", "kafka_cluster", "kafka_cluster_name"}) {
    std::set<std::string> names;
    for (const auto& [instance, labels] : nodes) names.insert(label_in(labels, label));
    for (const std::string_view metric : exporters.names()) {
      for (const Series* series : exporters.select(metric)) names.emplace(series->label(label));
    }
    names.erase("");
    if (names.size() > 1) return fmt::format("the label {} names different clusters ({})", label, fmt::join(names, ", "));
  }
  return std::nullopt;
}

// Completes the labels for squall_node_info, and returns the ids with placeholders for the unknown ones.
NodeIds identify_kafka_nodes(NodeTargets& nodes, NodeIds ids, const ClusterExport& exported, Observation& observation) {
  std::set<NodeId> taken;
  for (const auto& [instance, id] : ids) taken.insert(id);
  NodeId next{first_placeholder_id};
  for (auto& [instance, labels] : nodes) {
    labels.erase("endpoint");  // the Prometheus operator's name of the port
    if (!ids.contains(instance)) {
      while (!taken.insert(next).second) ++next;
      ids[instance] = next;
      labels["placeholder_id"] = "true";
      if (!observation.cluster.nodes.empty()) {
        observation.blind_spots.push_back({"the node id of " + instance,
                                           "it matches no node of the admin API; use Squall's exporter rules, a node_id label, "
                                           "or --metrics-endpoint ID=URL"});
      }
    }
    labels["node_id"] = std::to_string(ids[instance].value());
    labels["cluster_id"] = exported.cluster_id;
    if (const auto listed = exported.brokers.find(ids[instance]); listed != exported.brokers.end()) {
      labels["endpoint"] = listed->second.address;
      if (!listed->second.rack.empty()) labels["rack"] = listed->second.rack;
    }
  }
  return ids;
}

// Older controllers only count the live brokers, and no controller can name a broker whose id is unknown. If as many brokers
// are missing from the count as cannot be scraped, they are the same ones.
void infer_fenced_brokers(const SeriesSet& jmx, const NodeIds& ids, SeriesSet& metrics) {
  const auto counts = metrics.select("squall_controller_active_brokers");
  std::map<NodeId, std::pair<const Series*, TimeMs>> brokers;  // the number of replicas, and the scrape interval
  std::set<NodeId> unlisted;
  for (const Series* replicas : jmx.select("kafka.server.replicamanager.partitioncount")) {
    const auto id = ids.find(replicas->label("instance"));
    if (id == ids.end()) continue;
    brokers[id->second] = {replicas, scrape_interval_ms(*replicas)};
    if (metrics.select("squall_controller_broker_fenced", {{"broker", std::to_string(id->second.value())}}).empty())
      unlisted.insert(id->second);
  }
  auto expected = static_cast<double>(brokers.size());
  for (const Series* count : counts) expected = std::max(expected, *count->max({0, count->last().time_ms}));
  for (const Series* count : counts) {
    for (const Sample& live : count->samples()) {
      std::set<NodeId> silent;
      for (const auto& [id, broker] : brokers) {
        const auto& [replicas, interval_ms] = broker;
        if (!replicas->max({live.time_ms - interval_ms * 5 / 4, live.time_ms + interval_ms / 2})) silent.insert(id);
      }
      const double missing = expected - live.value;
      if (missing != 0 && missing != static_cast<double>(silent.size())) continue;
      for (const NodeId id : unlisted) {
        const bool is_fenced = missing != 0 && silent.contains(id);
        if (is_fenced && !(brokers[id].first->at(live.time_ms) > 0.0)) continue;  // not added yet, or emptied and removed
        metrics.add(
            "squall_controller_broker_fenced",
            {{"instance", count->label("instance")}, {"job", count->label("job")}, {"broker", std::to_string(id.value())}},
            live.time_ms, is_fenced ? 1 : 0);
      }
    }
  }
}

// Adds the scrape results of the nodes, and of the targets of their jobs that never responded, which may be nodes too.
void add_scrapes_of_nodes(const SeriesSet& scrapes, const NodeTargets& nodes, SeriesSet& metrics) {
  std::set<std::string, std::less<>> jobs{""};
  std::set<std::string> pods;
  for (const auto& [instance, labels] : nodes) {
    jobs.insert(label_in(labels, "job"));
    pods.insert(target_label(labels, TargetLabel::pod));
  }
  pods.erase("");
  for (const std::string_view name : scrapes.names()) {
    for (const Series* series : scrapes.select(name)) {
      const std::string_view job = series->label("job");
      if (const auto node = nodes.find(series->label("instance")); node != nodes.end()) {
        const std::string own_job = label_in(node->second, "job");
        const std::string pod = target_label(labels_of(*series), TargetLabel::pod);
        if (!pod.empty() && pod != target_label(node->second, TargetLabel::pod)) continue;
        if (job.empty() || own_job.empty() || job == own_job) copy_series(*series, metrics, name);
      } else if (name == "up" && jobs.contains(job) && series->is_constant() && series->last().value == 0 &&
                 !pods.contains(target_label(labels_of(*series), TargetLabel::pod))) {
        copy_series(*series, metrics, name);
      }
    }
  }
}

}  // namespace

std::expected<NodeIds, std::string> translate_metrics(RawMetrics raw, const std::map<NodeId, std::string>& named,
                                                      Observation& observation) {
  NodeTargets nodes = unify_nodes(raw);
  if (const auto sign = second_kafka_cluster(raw.jmx)) return several_clusters_error(*sign);
  if (const auto sign = second_cluster_name(nodes, raw.exporters)) return several_clusters_error(*sign);
  // Two instances that led as the same broker are one node at two addresses.
  const NodeIds leaders = ids_of_leaders(raw);
  std::set<NodeId> distinct;
  for (const auto& [instance, id] : leaders) distinct.insert(id);
  if (distinct.size() < leaders.size()) nodes = unify_nodes(raw, leaders);

  const auto exported = read_cluster_exporters(raw.exporters, nodes);
  if (!exported) return several_clusters_error(exported.error());
  std::map<NodeId, std::string> addresses;
  for (const auto& [id, broker] : exported->brokers) addresses[id] = broker.address;
  NodeTargets kafka_nodes;
  for (const std::string_view instance : kafka_instances(raw.jmx)) {
    if (const auto node = nodes.find(instance); node != nodes.end()) kafka_nodes.insert(*node);
  }
  auto ids = find_node_ids(raw, kafka_nodes, named, observation.cluster, std::move(addresses));
  if (!ids) return ids;

  SeriesSet& metrics = observation.metrics = std::move(raw.squall);
  const NodeIds with_placeholders = identify_kafka_nodes(kafka_nodes, *ids, *exported, observation);
  translate_jmx_metrics(raw.jmx, kafka_nodes, with_placeholders, observation);
  // A broker without an id may be any of the listed ones.
  const auto is_broker = [](const Series* info) { return info->label("roles").contains("broker"); };
  if (std::ranges::none_of(metrics.select("squall_node_info", {{"placeholder_id", "true"}}), is_broker)) {
    add_listed_brokers(*exported, *ids, metrics);
  }
  translate_cluster_export(*exported, *ids, metrics);
  infer_fenced_brokers(raw.jmx, with_placeholders, metrics);
  translate_host_metrics(raw.hosts, metrics);
  add_scrapes_of_nodes(raw.scrapes, nodes, metrics);
  return ids;
}

}  // namespace squall::doctor
