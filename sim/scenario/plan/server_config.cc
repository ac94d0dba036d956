#include "sim/scenario/plan/server_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/config/config_keys.h"
#include "broker/config/security_keys.h"
#include "broker/config/topic_config.h"
#include "raft/controller/decision.h"
#include "sim/scenario/language/kafka_only_settings.h"
#include "sim/scenario/language/kafka_settings.h"
#include "sim/scenario/language/replica_assignment.h"
#include "sim/scenario/plan/feasibility.h"
#include "sim/scenario/plan/node_config.h"
#include "sim/scenario/plan/program_settings.h"

namespace squall::scenarios {
namespace {

// A broker only warns about an unknown key, but a scenario must not have one.
std::string unknown_setting_message(const std::string& key) {
  if (key == "transaction.version") return "is a feature level, not a broker setting; set `transaction_version` in [cluster]";
  if (key.starts_with(kafka_only_prefix))
    return "the prefix is only for Kafka's settings that Squall does not model; check the spelling, or remove the prefix";
  const std::string nearest =
      broker::intended_protective_key(key).value_or(std::string{broker::nearest_broker_config_key(key)});
  return nearest.empty() ? "no such key" : fmt::format("no such key; did you mean '{}'?", nearest);
}

LanguageError config_error(const Scenario& scenario, const broker::ConfigValues& values) {
  const broker::SettingProblem problem = broker::setting_problems(values).at(0);
  const ClusterSpec& cluster = scenario.cluster;
  for (const auto& [table, places] :
       {std::pair{cluster.name.empty() ? "cluster.config." : "destination.config.", &cluster.config_places},
        std::pair{"cluster.broker_config.", &cluster.broker_config_places},
        std::pair{"cluster.controller_config.", &cluster.controller_config_places}}) {
    for (const auto& [key, place] : *places) {
      if (!causes_problem(values, key, problem)) continue;
      if (is_unknown_setting(key)) return {scenario.file, place, table + key, unknown_setting_message(key)};
      return {scenario.file, place, table + key, problem.key == key ? problem.message : problem.with_key()};
    }
  }
  return {scenario.file, {}, cluster.name.empty() ? "cluster.config" : "destination.config", problem.with_key()};
}

// What the broker would refuse about a topic, told where the scenario says it.
std::optional<LanguageError> topic_error(const Scenario& scenario, const Plan& plan) {
  for (std::size_t at = 0; at < plan.topics.size(); ++at) {
    const TopicSpec& spec = scenario.topics[at];
    const std::string path = fmt::format("topic[{}]", at + 1);
    if (const auto wrong = raft::check_topic_name(spec.name)) {
      return LanguageError{scenario.file, spec.place, path + ".name", *wrong};
    }
    for (const std::vector<std::int64_t>& list : replica_assignment_of(spec)) {
      const auto is_valid = [&](std::int64_t broker) {
        return broker >= 1 && broker <= scenario.cluster.brokers && std::ranges::count(list, broker) == 1;
      };
      if (std::ssize(list) == spec.replication && std::ranges::all_of(list, is_valid)) continue;
      return LanguageError{scenario.file, find_place(spec.config_places, replica_assignment_key, spec.place),
                           fmt::format("{}.config.{}", path, replica_assignment_key),
                           fmt::format("each list needs as many different brokers as `replication` ({}), from 1 to {}; "
                                       "write two lists of two as \"1:2,2:3\"",
                                       spec.replication, scenario.cluster.brokers)};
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
  broker::ConfigValues values = node_values(plan, server, mode);
  std::erase_if(values, [](const auto& one) { return kafka_only_setting(one.first).has_value(); });
  const ProgramChoice* first =
      find_program_choice(scenario.cluster.programs, server.name, server.is_broker ? "brokers" : "controllers");
  if (first != nullptr && first->program.starts_with("kafka:"))
    std::erase_if(values, [](const auto& one) { return bypasses_broker_config(one.first); });
  auto parsed = broker::broker_config_from(values);
  if (!parsed || !parsed->warnings.empty()) return std::unexpected(config_error(scenario, values));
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
