#include "harness/scenario/overrides/override_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "broker/config/config_keys.h"
#include "harness/scenario/language/kafka_settings.h"

namespace squall::scenarios {
namespace {

constexpr auto zoo_cfg_keys =
    std::to_array<std::string_view>({"tickTime", "initLimit", "syncLimit", "minSessionTimeout", "maxSessionTimeout",
                                     "snapCount", "autopurge.snapRetainCount", "maxClientCnxns"});

// Returns the topic setting that takes precedence over `broker_key`, or an empty name.
std::string topic_setting_of(std::string_view broker_key) {
  for (const broker::TopicConfigKey& row : broker::topic_config_keys()) {
    if (is_same_setting(row.synonyms.front().broker_key, broker_key)) return std::string{row.key.name};
  }
  return {};
}

std::optional<std::string> shadowing_path(const Scenario& scenario, const OverrideTarget& target) {
  const ClusterSpec& cluster = scenario.cluster;
  const bool shared_nodes = target.table_path == "cluster.controller_config" && !cluster.dedicated_controllers();
  for (const auto& [path, entries] :
       {std::pair{"cluster.config", &cluster.config}, std::pair{"cluster.broker_config", &cluster.broker_config},
        std::pair{"cluster.controller_config", &cluster.controller_config}}) {
    const bool table_wins = path != target.table_path &&
                            (target.table_path == "cluster.config" || (shared_nodes && entries == &cluster.broker_config));
    for (const auto& [key, value] : *entries) {
      const bool finer_unit = is_same_setting(key, target.key) && time_unit_of(key) < time_unit_of(target.key);
      if (finer_unit || (table_wins && key == target.key)) return fmt::format("{}.{}", path, key);
    }
  }
  const std::string topic_key = topic_setting_of(target.key);
  for (const TopicSpec& topic : scenario.topics) {
    for (const auto& [key, value] : topic.config) {
      // An equal value hides nothing; the short form of a key sets both levels.
      const bool equal = std::ranges::count(cluster.config, std::pair{key, value}) > 0 && target.table_path == "cluster.config";
      if (key == topic_key && !equal) return fmt::format("topic.{}.config.{}", topic.name, key);
    }
  }
  return std::nullopt;
}

std::optional<std::string> missing_component(const Scenario& scenario, const OverrideTarget& target) {
  const ClusterSpec& cluster = scenario.cluster;
  const std::string& key = target.key;
  if (cluster.brokers == 0) return "brokers; set cluster.brokers";
  if (key.starts_with("zookeeper.") && cluster.ensemble == 0) return "ZooKeeper; KRaft uses broker.session.timeout.ms";
  const bool needs_kraft = key.starts_with("controller.quorum.") || key.starts_with("metadata.") ||
                           key == "broker.session.timeout.ms" || target.table_path == "cluster.controller_config";
  if (needs_kraft && cluster.ensemble > 0 && cluster.controllers == 0) {
    return "KRaft controllers; ZooKeeper mode uses zookeeper.session.timeout.ms";
  }
  const bool has_group = std::ranges::any_of(scenario.workloads, [](const WorkloadSpec& one) { return !one.group.empty(); });
  if ((key.starts_with("group.") || key.starts_with("offset")) && !has_group)
    return "a consumer group; give a consumer a `group`";
  return std::nullopt;
}

}  // namespace

OverrideTargets config_targets(toml::table& document, const std::string& key) {
  OverrideTargets targets;
  const auto cluster = document["cluster"];
  const auto add_to_cluster = [&](const std::string& table, std::string_view name, bool remove) {
    targets.push_back({cluster[table].as_table(), "cluster." + table, std::string{name}, true, false, remove});
  };
  if (std::ranges::count(zoo_cfg_keys, key) > 0) add_to_cluster("ensemble_config", key, false);
  const broker::TopicConfigKey* topic_row = broker::find_topic_config_key(key);
  const bool is_broker_key = broker::find_broker_config_key(key) != nullptr;
  if (topic_row == nullptr && !is_broker_key) return targets;

  const std::string topic_key = topic_row != nullptr ? key : topic_setting_of(key);
  const toml::array* topics = document["topic"].as_array();
  for (std::size_t at = 0; topics != nullptr && at < topics->size(); ++at) {
    toml::table* config = document["topic"][at]["config"].as_table();
    if (topic_row == nullptr && !config->contains(topic_key)) continue;
    targets.push_back({config, fmt::format("topic[{}].config", at + 1), topic_key, true, false, topic_row == nullptr});
  }
  const std::string_view broker_key = is_broker_key ? std::string_view{key} : topic_row->synonyms.front().broker_key;
  if (broker_key.empty() || (!is_broker_key && topics != nullptr)) return targets;

  // A brokers' default also reaches the offsets topic. A topic setting changes it only if the scenario has one.
  bool set_default = topic_row == nullptr || topics == nullptr || cluster["properties"][broker_key];
  for (const std::string table : {"config", "broker_config", "controller_config"}) {
    for (const auto& [name, value] : *cluster[table].as_table()) {
      if (!is_same_setting(name.str(), broker_key)) continue;
      set_default = true;
      if (table != "config" || name.str() != broker_key) add_to_cluster(table, name.str(), true);
    }
  }
  if (set_default) add_to_cluster("config", broker_key, false);
  return targets;
}

std::optional<std::string> why_ineffective(const Scenario& scenario, const OverrideTarget& target) {
  if (target.table_path == "cluster.ensemble_config") return std::nullopt;
  if (is_topic_creation_setting(target.key)) return "has no effect: topics come from [[topic]]; use partitions or replication";
  if (is_placement_setting(target.key)) return "the simulator places the nodes; use brokers, controllers, racks or disks";
  if (is_ignored_setting(target.key)) return "has no effect: the simulator does not model this setting; leave it out";
  if (!target.table_path.starts_with("cluster.")) return std::nullopt;
  if (const auto missing = missing_component(scenario, target)) return "has no effect without " + *missing;
  if (const auto path = shadowing_path(scenario, target)) {
    return fmt::format("is shadowed by {}; use that key, or only {} to set it everywhere", *path, target.key);
  }
  return std::nullopt;
}

}  // namespace squall::scenarios
