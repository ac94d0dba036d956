// The brokers, racks, controllers and replicas of a model.
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "core/base/plural.h"
#include "core/base/sort.h"
#include "core/protocol/internal_topics.h"
#include "raft/metadata/metadata_topic.h"
#include "tools/doctor/model/node_names.h"
#include "tools/squall/doctor/scenario_text.h"
#include "tools/squall/doctor/what_if/model.h"

namespace squall::what_if {
namespace {

std::string rack_of(const doctor::NodeInfo& node) {
  const auto zone = node.placement.find("zone");
  return node.rack.empty() && zone != node.placement.end() ? zone->second : node.rack;
}

bool is_down(const doctor::Report& report, NodeId id) {
  const auto node = report.cluster.nodes.find(id);
  return node == report.cluster.nodes.end() || !node->second.is_alive.value_or(true);
}

// The simulator assigns racks round-robin, so brokers are numbered in the same way.
void add_brokers(const doctor::Report& report, Model& model) {
  std::vector<std::string> down;
  for (const auto& [id, node] : report.cluster.nodes) {
    if (!node.is_broker) continue;
    const std::string name = "broker " + doctor::id_or_instance(report.cluster, id);
    if (is_down(report, id)) {
      down.push_back(name);
    } else {
      model.brokers.push_back({id, doctor::id_or_instance(report.cluster, id), name, rack_of(node), node.is_controller});
    }
  }
  stable_sort_by(model.brokers, [](const Broker& one) { return !one.is_controller; });
  std::map<std::string, std::size_t> racks;
  std::map<NodeId, std::size_t> turns;
  for (const Broker& one : model.brokers) turns[one.id] = racks[one.rack]++;
  stable_sort_by(model.brokers, [&](const Broker& one) { return std::tuple{!one.is_controller, turns[one.id], one.rack}; });
  model.measured.push_back({"Brokers", std::to_string(model.brokers.size())});
  if (!down.empty()) model.measured.push_back({"Already down", tools::short_list(down) + "; down in every question"});
  if (racks.empty() || racks.contains("")) return;
  model.racks = racks.size();
  std::vector<std::string> names;
  for (const auto& [rack, brokers] : racks) names.push_back(fmt::format("{} ({})", rack, counted(brokers, "broker")));
  model.measured.push_back({"Racks", tools::short_list(names)});
}

void add_voters(const doctor::Report& report, const doctor::SeriesSet& metrics, Model& model) {
  std::size_t seen = 0;
  // The cluster's metadata does not say whether a dedicated voter is alive.
  const auto add = [&](std::string_view instance, std::optional<bool> is_alive, const std::string& rack) {
    ++seen;
    const auto scrapes = metrics.select("up", {{"instance", instance}});
    if (!is_alive && !scrapes.empty() && scrapes.back()->last().value == 0) {
      model.assumed.push_back({"Already down", std::string{instance} + ", because its last scrape failed"});
    } else if (is_alive.value_or(true) && model.voter_racks.size() < tools::simulated_controllers_max) {
      model.voter_racks.push_back(rack);
    }
  };
  for (const auto& [id, node] : report.cluster.nodes) {
    const auto ensemble = node.settings.find("zookeeper.connect");
    if (ensemble != node.settings.end() && !ensemble->second.empty()) model.uses_zookeeper = true;
    if (id == report.cluster.active_controller && node.is_broker && !node.is_controller) model.uses_zookeeper = true;
    if (node.is_controller) add(node.instance, node.is_alive, rack_of(node));
  }
  const auto servers = doctor::by_label(metrics.select("squall_node_info", {{"roles", "zookeeper"}}), "instance");
  model.uses_zookeeper = (model.uses_zookeeper || !servers.empty()) && seen == 0;
  if (model.uses_zookeeper && !servers.empty()) {
    for (const auto& [instance, series] : servers) add(instance, std::nullopt, "");
    model.measured.push_back({"Control plane", counted(seen, "ZooKeeper server")});
  } else if (seen == 0) {
    model.voter_racks.resize(seen = 3);
    model.assumed.push_back({"Control plane", model.uses_zookeeper ? "3 ZooKeeper servers" : "3 dedicated KRaft controllers",
                             model.uses_zookeeper ? "" : "--bootstrap-server"});
  } else {
    const auto combined = std::ranges::count_if(model.brokers, &Broker::is_controller);
    model.is_combined = combined > 0 && combined >= std::ssize(model.voter_racks);
    const bool is_mixed = combined > 0 && !model.is_combined;
    (is_mixed ? model.assumed : model.measured)
        .push_back(
            {"Control plane", counted(seen, model.is_combined ? "combined KRaft controller" : "dedicated KRaft controller")});
  }
  model.voters = model.voter_racks.size();
  model.majority = std::min(seen, tools::simulated_controllers_max) / 2 + 1;
  if (model.is_combined) model.voter_racks.clear();
  if (model.racks < 2 || std::ranges::count(model.voter_racks, "") == 0) return;
  std::set<std::string> racks;
  for (const Broker& one : model.brokers) racks.insert(one.rack);
  const std::vector<std::string> ordered{racks.begin(), racks.end()};
  for (std::size_t at = 0; at < model.voters; ++at) model.voter_racks[at] = ordered[at % ordered.size()];
  model.assumed.push_back({"Racks of the control plane", "in turn: " + tools::short_list(model.voter_racks)});
}

// Returns the replicas with the leader first, without those that a reassignment is still adding.
std::vector<NodeId> observed_replicas(const doctor::PartitionInfo& info) {
  std::vector<NodeId> ids;
  for (const NodeId id : info.replicas.empty() ? info.scraped_replicas : info.replicas) {
    if (std::ranges::count(ids, id) + std::ranges::count(info.adding, id) == 0) ids.push_back(id);
  }
  stable_sort_by(ids, [&](NodeId id) { return id != info.leader; });
  return ids;
}

double reported_under_replicated(const doctor::Report& report, const doctor::SeriesSet& metrics, const Model& model) {
  double sum = 0;
  for (const Broker& one : model.brokers) {
    const auto counts =
        metrics.select("squall_broker_under_replicated_partitions", {{"instance", report.cluster.nodes.at(one.id).instance}});
    if (!counts.empty()) sum += counts.back()->last().value;
  }
  return sum;
}

// Completes a partition whose replicas no source lists. Brokers that are down keep their share of the replicas, and a
// replication factor above the number of known brokers implies more of them.
void assume_replicas(Partition& partition, std::optional<double> factor, BrokerIndex leader, std::size_t live,
                     std::size_t down) {
  const std::size_t replication = factor && *factor >= 1 && *factor <= INT16_MAX ? static_cast<std::size_t>(*factor)
                                                                                 : std::min<std::size_t>(3, live + down);
  const std::size_t brokers = std::max(live + down, replication);
  if (partition.replication > 0) {  // some replicas export metrics
    if (factor)
      partition.replication =
          std::max(partition.replication, std::min(replication, partition.replicas.size() + brokers - live));
    return;
  }
  partition.replication = replication;
  for (std::size_t at = 0; at < replication; ++at) {
    if (const BrokerIndex broker = (leader + at) % brokers; broker < live) partition.replicas.push_back(broker);
  }
}

void add_partitions(const doctor::Report& report, const doctor::SeriesSet& metrics, Model& model) {
  const auto factors = doctor::by_label(metrics.select("squall_topic_replication_factor"), "topic");
  std::map<NodeId, BrokerIndex> indexes;
  for (const Broker& one : model.brokers) indexes.emplace(one.id, indexes.size());
  model.under_replicated = reported_under_replicated(report, metrics, model);
  // A broker that no partition misses has no replicas.
  const auto down = static_cast<std::size_t>(std::ranges::count_if(report.cluster.nodes, [&](const auto& node) {
    return model.under_replicated > 0 && node.second.is_broker && is_down(report, node.first);
  }));
  std::size_t topics = 0;
  std::size_t guessed = 0;
  std::size_t scraped = 0;
  std::size_t offline = 0;
  std::size_t lagging = 0;
  for (const auto& [name, topic] : report.cluster.topics) {
    if (name == raft::metadata_topic_name) continue;
    ++topics;
    const auto factor = factors.contains(name) ? std::optional{factors.at(name).front()->last().value} : std::nullopt;
    for (const auto& [index, info] : topic.partitions) {
      const std::vector<NodeId> ids = observed_replicas(info);
      Partition partition{
          .topic = name, .index = index, .is_internal = protocol::is_internal_topic(name), .replication = ids.size()};
      for (const NodeId id : ids) {
        if (indexes.contains(id)) partition.replicas.push_back(indexes[id]);
      }
      if (ids.empty() || info.replicas.empty()) {
        const BrokerIndex first = info.leader && indexes.contains(*info.leader) ? indexes[*info.leader] : guessed;
        assume_replicas(partition, factor, first % indexes.size(), indexes.size(), down);
        ++(ids.empty() ? guessed : scraped);
      }
      if (!info.isr.empty() && info.isr.size() < partition.replicas.size()) ++lagging;
      if (partition.replicas.empty()) {
        ++offline;
      } else {
        model.partitions.push_back(std::move(partition));
      }
    }
  }
  model.offline_partitions = offline;
  const auto list = [](std::vector<Input>& inputs, std::size_t count, Input input) {
    input.value = counted(count, "partition") + input.value;
    if (count > 0) inputs.push_back(std::move(input));
  };
  list(model.measured, model.partitions.size() + offline, {"Partitions", " in " + counted(topics, "topic")});
  list(model.measured, model.partitions.size() + offline - guessed - scraped, {"Replica placement", ""});
  list(model.measured, offline, {"Already offline", "; left out"});
  list(model.assumed, guessed,
       {"Replica placement", ": round-robin, with 3 replicas unless their number is known", "--bootstrap-server"});
  list(model.assumed, scraped, {"Replica placement", ": only on the brokers that export their metrics", "--bootstrap-server"});
  list(model.assumed, lagging, {"Replicas outside the ISR", ": caught up before the fault"});
}

}  // namespace

std::expected<void, std::string> add_layout(const doctor::Report& report, const doctor::SeriesSet& metrics, Model& model) {
  add_brokers(report, model);
  if (model.brokers.empty()) return std::unexpected{"no live broker was seen; add --bootstrap-server, or the brokers' metrics"};
  if (model.brokers.size() > tools::simulated_brokers_max) {
    return std::unexpected{fmt::format("the simulator runs at most {} brokers; --scenario writes a smaller cluster",
                                       tools::simulated_brokers_max)};
  }
  add_voters(report, metrics, model);
  if (model.voters < model.majority) return std::unexpected{"a majority of the control plane is down already"};
  if (std::ranges::any_of(report.findings,
                          [](const doctor::Finding& one) { return one.cause == "no-controller" && !one.until_ms; }))
    return std::unexpected{"the cluster has no active controller, so no failover can happen"};
  add_partitions(report, metrics, model);
  if (model.partitions.empty() && model.offline_partitions == 0) {
    return std::unexpected{
        "no source names a partition's leader or replicas; add --bootstrap-server, kafka_exporter, or the brokers' metrics per "
        "partition"};
  }
  return {};
}

}  // namespace squall::what_if
