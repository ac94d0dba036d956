#include "broker/config/config_schema.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/config/link_settings.h"
#include "broker/config/passive_keys.h"
#include "broker/config/security_keys.h"
#include "broker/config/stored_settings.h"
#include "broker/config/tiered_settings.h"
#include "broker/config/topic_config.h"
#include "broker/config/unsupported_keys.h"
#include "core/base/quote.h"
#include "raft/controller/configs.h"
#include "raft/controller/decision.h"
#include "raft/metadata/links.h"
#include "raft/metadata/metadata_image.h"

namespace squall::broker {

using raft::ConfigResource;

namespace {

// The broker bounds a group's `TYPE.X` by `group.TYPE.min.X` and `group.TYPE.max.X`, if it has those keys.
ConfigKey bounded_group_key(std::string_view name, const BrokerConfig& config) {
  ConfigKey key = find_group_config_key(name)->key;
  const std::size_t dot = name.find('.');
  const auto bound = [&](std::string_view side) {
    return fmt::format("group.{}.{}{}", name.substr(0, dot), side, name.substr(dot));
  };
  if (!key.has_effect() || find_broker_config_key(bound("min")) == nullptr) return key;
  key.min = config.integer(bound("min"));
  key.max = config.integer(bound("max"));
  return key;
}

}  // namespace

std::optional<std::string> BrokerConfigSchema::refuses(ConfigResource resource, const std::vector<std::string>& keys) const {
  if (resource == ConfigResource::topic || resource == ConfigResource::group) return std::nullopt;
  if (resource == ConfigResource::client_metrics) {
    const auto unknown = std::ranges::find_if(keys, [&](const std::string& key) { return !knows(resource, key); });
    if (unknown == keys.end()) return std::nullopt;
    return fmt::format("Unknown client metrics configuration: {}; use interval.ms, match or metrics", quote(*unknown));
  }
  if (resource != ConfigResource::broker) {
    return raft::unsupported_resource_message(static_cast<std::int8_t>(resource));
  }
  std::string names;
  std::string why;
  for (const std::string& key : keys) {
    if (find_dynamic_broker_config_key(key) != nullptr) continue;
    names += (names.empty() ? "" : ",") + key;
    if (const auto reason = reason_to_ignore(key); reason && why.empty()) why = fmt::format(" ({}: {})", quote(key), *reason);
    if (is_reloadable_tls_key(listener_prefix("a") + key) && why.empty()) why = " (prefix it with listener.name.NAME.)";
  }
  if (names.empty()) return std::nullopt;
  return fmt::format("Cannot update these configs dynamically: {}{}", quote(names), why);
}

bool BrokerConfigSchema::knows(ConfigResource resource, std::string_view key) const {
  if (resource == raft::link_resource) return is_link_key(key);
  if (resource == ConfigResource::broker) return find_dynamic_broker_config_key(key) != nullptr;
  if (resource == ConfigResource::group) return find_group_config_key(key) != nullptr;
  if (resource == ConfigResource::client_metrics) return find_client_metrics_key(key) != nullptr;
  return resource == ConfigResource::topic && find_topic_config_key(key) != nullptr;
}

bool BrokerConfigSchema::is_list(ConfigResource resource, std::string_view key) const {
  if (!knows(resource, key)) return false;
  if (resource == ConfigResource::broker) return find_dynamic_broker_config_key(key)->type == ConfigType::list;
  if (resource == ConfigResource::group) return find_group_config_key(key)->key.type == ConfigType::list;
  if (resource == ConfigResource::client_metrics) return find_client_metrics_key(key)->type == ConfigType::list;
  return resource == ConfigResource::topic && find_topic_config_key(key)->key.type == ConfigType::list;
}

std::optional<std::string> BrokerConfigSchema::check(ConfigResource resource, std::string_view key,
                                                     std::string_view value) const {
  if (resource == ConfigResource::topic) return check_topic_config(key, value);
  // A client must not make a broker send a file, or a request, to a place of its choice (CVE-2025-27817 in Kafka).
  if (resource == raft::link_resource && key == "sasl.oauthbearer.token.endpoint.url" && config_.text(key) != value) {
    return fmt::format("A link's {} must equal that in the server.properties of the controllers.", key);
  }
  if (resource == raft::link_resource) return check_link_setting(key, value);
  const ConfigKey row = resource == ConfigResource::group            ? bounded_group_key(key, config_)
                        : resource == ConfigResource::client_metrics ? *find_client_metrics_key(key)
                                                                     : *find_dynamic_broker_config_key(key);
  const auto wrong =
      row.has_effect() && resource != ConfigResource::group ? check_value(row, value) : check_passive_value(row, value);
  if (!wrong) return std::nullopt;
  return fmt::format("Invalid value {} for configuration {}: {}", quote(value), quote(key), *wrong);
}

// The key tables allow these values, so that servers and scenarios that have them still start. Kafka rejects them.
std::optional<std::string> BrokerConfigSchema::check_together(ConfigResource resource, std::string_view key,
                                                              const ConfigValues& values) const {
  const auto number = [&](std::string_view name) {
    const auto at = values.find(name);
    return at == values.end() ? std::nullopt : parse_integer(at->second);
  };
  const auto invalid = [&](std::string_view why) { return fmt::format("Invalid value for configuration {}: {}", key, why); };
  if (resource == ConfigResource::group) {
    const auto in_force = [&](const std::string& name) { return number(name).value_or(config_.integer("group." + name)); };
    for (const TopicConfigKey& row : group_config_keys()) {
      if (!row.key.has_effect() || !row.key.name.ends_with(".session.timeout.ms")) continue;
      const std::string session{row.key.name};
      const std::string heartbeat = session.substr(0, session.find('.')) + ".heartbeat.interval.ms";
      if (in_force(session) <= in_force(heartbeat))
        return invalid(fmt::format("{} must be greater than {}", session, heartbeat));
    }
    return std::nullopt;
  }
  if (key.ends_with("compaction.lag.ms")) {
    const std::string prefix = resource == ConfigResource::broker ? "log.cleaner." : "";
    const auto most = number(prefix + "max.compaction.lag.ms");
    if (most && number(prefix + "min.compaction.lag.ms") > most)
      return invalid("the minimum compaction lag exceeds the maximum");
  }
  if (key.starts_with("max.connections.per.ip") && number("max.connections.per.ip") == 0) {
    const auto overrides = values.find("max.connections.per.ip.overrides");
    if (overrides == values.end() ? config_.max_connections_by_address.empty() : trim(overrides->second).empty()) {
      return invalid("max.connections.per.ip can be 0 only with max.connections.per.ip.overrides");
    }
  }
  if (number(key) != 0) return std::nullopt;
  if (key == "compression.gzip.level") return invalid("must be from 1 to 9, or -1");
  if (key == "log.cleaner.threads") return invalid("must be at least 1");
  if (key == "log.retention.ms") return invalid("must be at least 1, or -1 for no limit");
  // Kafka accepts this one, after which no client can connect to undo it.
  if (key == "max.connections") return invalid("0 would close every connection, including the one that could undo it");
  return std::nullopt;
}

std::optional<std::string> BrokerConfigSchema::check_topic_change(std::string_view topic, const ConfigValues& before,
                                                                  const ConfigValues& after,
                                                                  const raft::MetadataImage& image) const {
  return check_tiered_topic(topic, before, after, image.config_of(ConfigResource::broker, ""), config_);
}

std::optional<std::string> BrokerConfigSchema::effective(ConfigResource resource, std::string_view key, const ConfigValues& own,
                                                         const ConfigValues& cluster) const {
  if (!knows(resource, key)) return std::nullopt;
  if (resource == ConfigResource::topic) return effective_value(*find_topic_config_key(key), own, config_, cluster).value;
  if (resource == ConfigResource::group) return effective_value(*find_group_config_key(key), own, config_).value;
  if (resource == ConfigResource::client_metrics)
    return effective_value({*find_client_metrics_key(key), {}}, own, config_).value;
  return dynamic_value(key, own, cluster, config_);
}

std::vector<protocol::CreateTopicsResponse::CreatableTopicConfigs> BrokerConfigSchema::describe_topic(
    const ConfigValues& own, const raft::MetadataImage& image) const {
  const ConfigValues& cluster = image.config_of(ConfigResource::broker, "");
  const ConfigValues& node = node_settings(image, config_);
  std::vector<protocol::CreateTopicsResponse::CreatableTopicConfigs> configs;
  for (const TopicConfigKey& row : topic_config_keys()) {
    const bool is_enabled =
        config_.tiered_storage && (row.key.name.starts_with("remote.") || row.key.name.starts_with("local."));
    if (is_unsupported_topic_key(row.key.name) && !is_enabled && !own.contains(row.key.name)) continue;
    const EffectiveValue value = effective_value(row, own, config_, cluster, node);
    auto& config = configs.emplace_back();
    config.name = row.key.name;
    config.value = value.value;
    config.config_source = static_cast<std::int8_t>(value.origin);
  }
  return configs;
}

}  // namespace squall::broker
