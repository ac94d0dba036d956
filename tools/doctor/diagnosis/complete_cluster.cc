#include <fmt/core.h>

#include <algorithm>

#include "core/base/sort.h"
#include "tools/doctor/diagnosis/cluster_view.h"
#include "tools/doctor/diagnosis/diagnose.h"
#include "tools/doctor/model/node_names.h"

namespace squall::doctor {
namespace {

// Separates the series that still exist at the end of the window from those of deleted topics and former leaders.
class CurrentSeries {
 public:
  explicit CurrentSeries(const SeriesSet& metrics) : metrics_{metrics}, time_{metrics} {}

  // The most recently scraped come first.
  [[nodiscard]] std::vector<const Series*> select_with_ended(std::string_view name) const {
    std::vector<const Series*> all = metrics_.select(name);
    stable_sort_by(all, [](const Series* one) { return one->last().time_ms; }, std::greater{});
    return all;
  }

  // Leaves out series that their instance has stopped exporting.
  [[nodiscard]] std::vector<const Series*> select(std::string_view name) const {
    std::vector<const Series*> all = select_with_ended(name);
    std::erase_if(all, [this](const Series* one) {
      const auto pulse = time_.pulses().find(one->label("instance"));
      return pulse != time_.pulses().end() && is_older(*one, pulse->second->last().time_ms, 0.5);
    });
    return all;
  }

  // False if its instance has not been scraped lately.
  [[nodiscard]] bool is_fresh(const Series& series) const { return !is_older(series, time_.window().to_ms, 1.5); }

 private:
  [[nodiscard]] bool is_older(const Series& series, TimeMs than_ms, double steps) const {
    return time_.all().size() > 1 && Window{series.last().time_ms, than_ms}.seconds() > steps * time_.step_seconds();
  }

  const SeriesSet& metrics_;
  Timeline time_;
};

// Returns no id if one is invalid, because the rest would pass for the whole list.
std::vector<NodeId> parse_node_list(std::string_view text) {
  std::vector<NodeId> ids;
  while (!text.empty()) {
    const std::size_t comma = std::min(text.find(','), text.size());
    const std::optional<std::int32_t> id = parse_index(text.substr(0, comma));
    if (!id) return {};
    ids.emplace_back(*id);
    text.remove_prefix(std::min(comma + 1, text.size()));
  }
  return ids;
}

void fill_if_empty(std::string& text, std::string_view value) {
  if (text.empty()) text = value;
}

void add_setting_from_series(Settings& settings, const Series& series) {
  const std::string_view name = series.label("name");
  const double value = series.last().value;
  if (name == "cleanup.policy.compact") {
    settings.try_emplace("cleanup.policy", value != 0 ? "compact" : "delete");
  } else if (value < 0 && (name.starts_with("flush.") || name.ends_with(".throttled.rate"))) {
    settings.try_emplace(std::string{name}, std::to_string(INT64_MAX));  // Kafka's value for "unlimited"
  } else if (name.ends_with(".enable")) {
    settings.try_emplace(std::string{name}, value != 0 ? "true" : "false");
  } else {
    settings.try_emplace(std::string{name},
                         fmt::format("{}", value).contains('e') ? fmt::format("{:.0f}", value) : fmt::format("{}", value));
  }
}

void add_node_placement(const Series& info, NodeInfo& node) {
  const Settings labels = labels_of(info);
  fill_if_empty(node.rack, target_label(labels, TargetLabel::rack));
  // Squall always exports its broker.rack. Kafka does not, and there it is usually the zone.
  if (info.label("metadata_mode").empty() && !node.is_alive) fill_if_empty(node.rack, target_label(labels, TargetLabel::zone));
  for (const auto& [name, which] : {std::pair{"zone", TargetLabel::zone}, std::pair{"region", TargetLabel::region},
                                    std::pair{"host", TargetLabel::host}, std::pair{"version", TargetLabel::version}}) {
    if (std::string value = target_label(labels, which); !value.empty()) node.placement.try_emplace(name, std::move(value));
  }
}

void add_listed_liveness(const CurrentSeries& current, ClusterInfo& cluster) {
  std::map<NodeId, bool> unscraped;
  for (const Series* one : current.select("squall_controller_broker_fenced")) {
    const std::optional<std::int32_t> id = parse_index(one->label("broker"));
    if (!id || !current.is_fresh(*one)) continue;
    const auto node = cluster.nodes.find(NodeId{*id});
    if (node == cluster.nodes.end()) {
      unscraped.try_emplace(NodeId{*id}, one->last().value == 0);
    } else if (!node->second.is_alive) {
      node->second.is_alive = one->last().value == 0;
    }
  }
  for (const auto& listed : unscraped) {
    const auto may_be_it = [&listed](const auto& node) {
      return !node.second.has_id && node.second.is_broker && node.second.is_alive.value_or(true) == listed.second;
    };
    if (std::ranges::none_of(cluster.nodes, may_be_it)) cluster.nodes[listed.first].is_alive = listed.second;
  }
}

std::map<std::string_view, NodeId> complete_nodes(const CurrentSeries& current, ClusterInfo& cluster) {
  for (const Series* one : current.select("squall_node_info")) {
    const std::optional<std::int32_t> id = parse_index(one->label("node_id"));
    const std::string_view roles = one->label("roles");
    if (!id || roles == "zookeeper") continue;
    const auto [entry, is_new] = cluster.nodes.try_emplace(NodeId{*id});
    NodeInfo& node = entry->second;
    if (is_new && !roles.empty()) node.is_broker = roles.contains("broker");
    node.is_controller = node.is_controller || roles.contains("controller");
    fill_if_empty(node.instance, one->label("instance"));
    node.has_id = one->label("placeholder_id").empty();
    add_node_placement(*one, node);
    fill_if_empty(node.address, one->label("endpoint"));
    fill_if_empty(cluster.id, one->label("cluster_id"));
  }
  add_listed_liveness(current, cluster);
  std::map<std::string_view, NodeId> ids;
  for (const auto& [id, node] : cluster.nodes) {
    if (!node.instance.empty()) ids.emplace(node.instance, id);
  }
  for (const Series* one : current.select("squall_broker_setting")) {
    const auto id = ids.find(one->label("instance"));
    if (id != ids.end()) add_setting_from_series(cluster.nodes[id->second].settings, *one);
  }
  for (const Series* one : current.select("squall_controller_active")) {
    const auto id = ids.find(one->label("instance"));
    if (id == ids.end() || cluster.active_controller) continue;
    if (one->last().value == 1 && current.is_fresh(*one)) cluster.active_controller = id->second;
  }
  return ids;
}

// Returns the id that most replicas name, because an isolated replica has a stale view.
std::optional<NodeId> majority_leader(const CurrentSeries& current, SeriesList opinions) {
  std::map<double, std::size_t> votes;
  for (const Series* one : opinions) {
    if (current.is_fresh(*one)) ++votes[one->last().value];
  }
  if (votes.empty()) return std::nullopt;
  const double id = std::ranges::max_element(votes, {}, [](const auto& vote) { return vote.second; })->first;
  return id >= 0 && id <= INT32_MAX ? std::optional{NodeId{static_cast<std::int32_t>(id)}} : std::nullopt;
}

// Returns the series of the partition's leader, or else the latest one.
const Series& leaders_series(SeriesList all, const PartitionInfo& partition, const std::map<std::string_view, NodeId>& ids) {
  for (const Series* one : all) {
    const auto id = ids.find(one->label("instance"));
    if (id != ids.end() && id->second == partition.leader) return *one;
  }
  return *all.front();
}

void complete_partitions(const CurrentSeries& current, const std::map<std::string_view, NodeId>& ids, ClusterInfo& cluster) {
  auto leaders = by_partition(current.select("squall_partition_leader"));
  auto infos = by_partition(current.select("squall_partition_info"));
  auto out_of_sync = by_partition(current.select("squall_partition_follower_lag_records"));
  auto isr_sizes = by_partition(current.select("squall_partition_in_sync_replicas"));
  for (const auto& [key, series] : infos) leaders.try_emplace(key);
  // Only the leader lists the replicas, and there may be none at the moment.
  auto ended_infos = by_partition(current.select_with_ended("squall_partition_info"));
  for (const auto& [key, opinions] : leaders) {
    const auto [entry, is_new] = cluster.topics[std::string{key.first}].partitions.try_emplace(key.second);
    if (!is_new) continue;
    PartitionInfo& partition = entry->second;
    partition.leader = majority_leader(current, opinions);
    if (ended_infos.contains(key)) {
      const bool has_ended = !infos.contains(key);
      const Series& info = leaders_series(has_ended ? ended_infos[key] : infos[key], partition, ids);
      const auto exporter = ids.find(info.label("instance"));
      partition.replicas = parse_node_list(info.label("replicas"));
      if (opinions.empty() && exporter != ids.end() && current.is_fresh(info)) partition.leader = exporter->second;
      partition.is_list_outdated =
          has_ended || !current.is_fresh(info) || exporter == ids.end() || exporter->second != partition.leader;
    }
    if (partition.replicas.empty()) {
      for (const Series* one : opinions) {
        const auto id = ids.find(one->label("instance"));
        if (id != ids.end()) partition.scraped_replicas.push_back(id->second);
      }
    }
    if (!partition.leader) continue;
    partition.isr = partition.replicas;
    if (!isr_sizes.contains(key)) continue;
    const Series& isr_size = leaders_series(isr_sizes[key], partition, ids);
    for (const Series* one : out_of_sync[key]) {
      const std::optional<std::int32_t> follower = parse_index(one->label("follower"));
      if (!follower || one->label("instance") != isr_size.label("instance")) continue;
      if (static_cast<double>(partition.isr.size()) > isr_size.last().value) std::erase(partition.isr, NodeId{*follower});
    }
  }
  for (const auto& [key, sizes] : by_partition(current.select("squall_partition_size_bytes"))) {
    const auto topic = cluster.topics.find(key.first);
    if (topic == cluster.topics.end() || !topic->second.partitions.contains(key.second)) continue;
    PartitionInfo& partition = topic->second.partitions[key.second];
    if (!partition.size_bytes) partition.size_bytes = leaders_series(sizes, partition, ids).last().value;
  }
}

void complete_groups(const CurrentSeries& current, ClusterInfo& cluster) {
  for (const Series* one : current.select("squall_group_info")) {
    fill_if_empty(cluster.groups[std::string{one->label("group")}].state, one->label("state"));
  }
  for (const Series* one : current.select("squall_group_members")) {
    GroupInfo& group = cluster.groups[std::string{one->label("group")}];
    if (!group.members) group.members = std::llround(std::clamp(one->last().value, 0.0, 1e9));
  }
  for (const Series* one : current.select("squall_group_committed_offset")) {
    cluster.groups.try_emplace(std::string{one->label("group")});
  }
}

}  // namespace

void complete_cluster(Observation& observation) {
  const CurrentSeries current{observation.metrics};
  ClusterInfo& cluster = observation.cluster;
  complete_partitions(current, complete_nodes(current, cluster), cluster);
  for (const Series* one : current.select("squall_topic_setting")) {
    const auto topic = cluster.topics.find(one->label("topic"));
    if (topic != cluster.topics.end()) add_setting_from_series(topic->second.settings, *one);
  }
  for (const auto& [name, topic] : cluster.topics) {
    for (const auto& [index, partition] : topic.partitions) {
      for (const NodeId replica : partition.replicas) cluster.nodes.try_emplace(replica);
    }
  }
  complete_groups(current, cluster);
}

}  // namespace squall::doctor
