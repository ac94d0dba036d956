#include "harness/scenario/plan/server_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/config/config_keys.h"
#include "broker/config/topic_config.h"
#include "harness/scenario/plan/feasibility.h"
#include "harness/scenario/plan/node_config.h"
#include "raft/controller/decision.h"

namespace squall::scenarios {
namespace {

LanguageError config_error(const Scenario& scenario, std::string message) {
  // A broker ignores a key that it does not know; a scenario that has one is refused.
  constexpr std::string_view ignored = "unknown key, ignored";
  if (const std::size_t at = message.find(ignored); at != std::string::npos) message.replace(at, ignored.size(), "no such key");
  // The place is the scenario's, not that of the values made from it.
  constexpr std::string_view prefix = "override: ";
  if (message.starts_with(prefix)) message.erase(0, prefix.size());
  LanguageError error{scenario.file, {}, "cluster.config", message};
  const ClusterSpec& cluster = scenario.cluster;
  for (const auto& [table, places] : {std::pair{"cluster.config.", &cluster.config_places},
                                      std::pair{"cluster.broker_config.", &cluster.broker_config_places},
                                      std::pair{"cluster.controller_config.", &cluster.controller_config_places}}) {
    for (const auto& [key, place] : *places) {
      if (message.find(key) == std::string::npos) continue;
      error.place = place;
      error.key = table + key;
      if (message.starts_with(key + ": ")) error.message.erase(0, key.size() + 2);
      if (key == "transaction.version" && error.message.starts_with("no such key")) {
        error.message = "is a feature level, not a broker setting; set `transaction_version` in [cluster]";
      }
      return error;
    }
  }
  return error;
}

// What the broker would refuse about a topic, told where the scenario says it.
std::optional<LanguageError> topic_error(const Scenario& scenario, const Plan& plan) {
  for (std::size_t at = 0; at < plan.topics.size(); ++at) {
    const TopicSpec& spec = scenario.topics[at];
    const std::string path = fmt::format("topic[{}]", at + 1);
    if (const auto wrong = raft::check_topic_name(spec.name)) {
      return LanguageError{scenario.file, spec.place, path + ".name", *wrong};
    }
    for (const auto& [key, value] : plan.topics[at].config) {
      auto wrong = broker::check_topic_config(key, value);
      if (!wrong) continue;
      if (broker::find_topic_config_key(key) == nullptr) {
        std::vector<std::string_view> names;
        for (const broker::TopicConfigKey& row : broker::topic_config_keys()) names.push_back(row.key.name);
        wrong = "no such key" + suggestion(key, names);
      }
      const auto place = std::ranges::find(spec.config_places, key, &std::pair<std::string, Place>::first);
      return LanguageError{scenario.file, place == spec.config_places.end() ? spec.place : place->second,
                           fmt::format("{}.config.{}", path, key), *wrong};
    }
  }
  return std::nullopt;
}

}  // namespace

std::expected<broker::BrokerConfig, LanguageError> configure_server(const Scenario& scenario, const Plan& plan,
                                                                    const ServerPlan& server, MetadataMode mode) {
  auto parsed = broker::broker_config_from(node_values(plan, server, mode));
  if (!parsed) return std::unexpected(config_error(scenario, parsed.error()));
  if (!parsed->warnings.empty()) return std::unexpected(config_error(scenario, parsed->warnings.front()));
  return std::move(parsed->config);
}

std::expected<std::vector<broker::BrokerConfig>, LanguageError> configure_servers(const Scenario& scenario, const Plan& plan) {
  if (auto wrong = topic_error(scenario, plan)) return std::unexpected(std::move(*wrong));
  std::vector<broker::BrokerConfig> configs;
  for (const ServerPlan& server : plan.servers) {
    const std::vector<MetadataMode> modes = modes_of(plan, server);
    for (const MetadataMode mode : modes) {
      auto config = configure_server(scenario, plan, server, mode);
      if (!config) return std::unexpected(std::move(config.error()));
      if (mode == modes.front()) configs.push_back(std::move(*config));
    }
  }
  if (auto wrong = find_impossible_setting(scenario, plan, configs)) return std::unexpected(std::move(*wrong));
  return configs;
}

std::expected<broker::BrokerConfig, std::string> with_settings(const broker::BrokerConfig& config,
                                                               const ConfigEntries& settings) {
  if (settings.empty()) return config;
  broker::ConfigValues values = config.given();
  for (const auto& [key, value] : settings) values[key] = value.to_string();
  auto parsed = broker::broker_config_from(values);
  if (!parsed) return std::unexpected(parsed.error());
  return std::move(parsed->config);
}

}  // namespace squall::scenarios
