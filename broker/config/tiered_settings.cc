#include "broker/config/tiered_settings.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/config/environment.h"
#include "broker/config/stored_settings.h"
#include "broker/config/topic_config.h"
#include "broker/tiered/store/store_settings.h"
#include "core/base/quote.h"
#include "core/protocol/internal_topics.h"

namespace squall::broker {
namespace {

struct LocalLimit {
  std::string_view local_key;
  std::string_view total_key;
  std::string_view lag_key;
};
constexpr LocalLimit local_limits[] = {{"local.retention.bytes", "retention.bytes", "remote.copy.lag.bytes"},
                                       {"local.retention.ms", "retention.ms", "remote.copy.lag.ms"}};

bool is_true_in(const ConfigValues& values, std::string_view key) {
  const auto at = values.find(key);
  return at != values.end() && parse_boolean(at->second).value_or(false);
}

// Kafka's rules and messages.
std::optional<std::string> check_local_limit(const LocalLimit& limit, const ConfigValues& own, const ConfigValues& cluster,
                                             const BrokerConfig& config) {
  const auto number = [&](std::string_view key) {
    return parse_integer(effective_value(*find_topic_config_key(key), own, config, cluster).value.value_or("")).value_or(-1);
  };
  const std::int64_t total = number(limit.total_key);
  const std::int64_t given = number(limit.local_key);
  const std::int64_t local = given == -2 ? total : given;
  const std::string invalid = fmt::format("Invalid value {} for configuration {}", given, limit.local_key);
  if (total >= 0 && local == -1) {
    return fmt::format("{}: Value must not be -1 as {} value is set as {}.", invalid, limit.total_key, total);
  }
  if (total >= 0 && local > total) {
    return fmt::format("{}: Value must not be more than {} property value: {}", invalid, limit.total_key, total);
  }
  if (is_true_in(own, "remote.log.copy.disable") && local != total) {
    return fmt::format("With remote.log.copy.disable=true, {} must be -2 or equal {}, because no more segments are uploaded",
                       limit.local_key, limit.total_key);
  }
  if (const std::int64_t lag = number(limit.lag_key); local >= 0 && lag > local) {
    return fmt::format("Invalid value {} for configuration {}: Value must not exceed {} (effective value: {})", lag,
                       limit.lag_key, limit.local_key, local);
  }
  return std::nullopt;
}

std::optional<TieredSettingsError> check_plug_ins(const BrokerConfig& config) {
  if (!config.text("remote.log.storage.manager.class.name").value_or("").empty()) {
    return TieredSettingsError{
        "remote.log.storage.manager.class.name",
        "Java plug-ins are not supported, and Squall cannot read the segments that one has uploaded; remove the setting and "
        "the plug-in's own settings, and set rsm.config.storage.s3.bucket.name or rsm.config.storage.root"};
  }
  const std::string manager = config.text("remote.log.metadata.manager.class.name").value_or("");
  if (manager.empty() || manager == topic_based_manager_class) return std::nullopt;
  return TieredSettingsError{"remote.log.metadata.manager.class.name",
                             "Java plug-ins are not supported; remove the setting to keep the metadata in a topic"};
}

std::optional<TieredSettingsError> check_store_root(const StoreSettings& store, const BrokerConfig& config) {
  const std::string key = store.property_prefix + "storage.root";
  for (const std::string& dir : config.log_dirs) {
    if (store.root == dir || store.root.starts_with(dir + "/")) {
      return TieredSettingsError{key, fmt::format("is inside the log directory '{}'; choose another directory", quote(dir))};
    }
  }
  // A follower deletes its segments once the leader has copied them, so each broker's own directory would lose records.
  if (config.is_alone() || config.given().contains("rsm.config.storage.root")) return std::nullopt;
  return TieredSettingsError{
      std::string{tiered_storage_key},
      fmt::format("the brokers of a cluster need a shared store; set {}storage.s3.bucket.name, or set {} to a directory that "
                  "all of them mount",
                  store.property_prefix, key)};
}

}  // namespace

TieredSettings resolve_tiered_settings(const BrokerConfig& config, const ConfigValues& node, const ConfigValues& cluster) {
  const auto text = [&](std::string_view key) {
    const bool is_dynamic = find_dynamic_broker_config_key(key) != nullptr;
    return (is_dynamic ? dynamic_value(key, node, cluster, config) : config.text(key)).value_or("");
  };
  const auto number = [&](std::string_view key) { return parse_integer(text(key)).value_or(0); };
  const auto milliseconds = [](std::int64_t ms) -> Duration {
    constexpr std::int64_t ten_years_ms = 315'360'000'000;  // sums and products with it stay in range
    return std::chrono::milliseconds{std::min(ms, ten_years_ms)};
  };
  const auto quota = [&](const std::string& prefix) {
    const std::int64_t seconds = number(prefix + "quota.window.num") * number(prefix + "quota.window.size.seconds");
    return RemoteQuota{.bytes_per_second = number(prefix + "max.bytes.per.second"),
                       .window = milliseconds(std::min<std::int64_t>(seconds, INT32_MAX) * 1000)};
  };
  return {.enabled = config.tiered_storage,
          .task_interval = milliseconds(number("remote.log.manager.task.interval.ms")),
          .retry_backoff = milliseconds(number("remote.log.manager.task.retry.backoff.ms")),
          .retry_backoff_max = milliseconds(number("remote.log.manager.task.retry.backoff.max.ms")),
          .orphan_interval = milliseconds(number("squall.remote.orphan.check.interval.ms")),
          .block_bytes = number("squall.remote.block.bytes"),
          .copiers = number("remote.log.manager.copier.thread.pool.size"),
          .expirers = number("remote.log.manager.expiration.thread.pool.size"),
          .copy_quota = quota("remote.log.manager.copy."),
          .fetch_quota = quota("remote.log.manager.fetch."),
          .fetch_max_wait = milliseconds(number("remote.fetch.max.wait.ms")),
          .list_offsets_timeout = milliseconds(number("remote.list.offsets.request.timeout.ms")),
          .readers = number("remote.log.reader.threads"),
          .pending_reads_max = number("remote.log.reader.max.pending.tasks"),
          .index_cache_bytes = number("remote.log.index.file.cache.total.size.bytes"),
          .data_cache_bytes = number("squall.remote.cache.bytes"),
          .read_ahead_bytes = number("squall.remote.read.ahead.bytes"),
          .follower_starts_at_tiered = parse_boolean(text("follower.fetch.last.tiered.offset.enable")).value_or(false)};
}

TieredPrefixes::TieredPrefixes(std::span<const Property> lines, const ConfigSource& source) {
  const auto take = [&](std::string_view key, std::string_view value) {
    if (key == "remote.log.storage.manager.impl.prefix") store_ = trim(value);
    if (key == "remote.log.metadata.manager.impl.prefix") metadata_ = trim(value);
  };
  for (const Property& line : lines) take(line.key, line.value);
  for (const auto& [variable, value] : source.environment) {
    if (source.reads_kafka_variables) take(key_of_variable(variable).value_or(""), value);
  }
  for (const auto& [key, value] : source.overrides) take(key, value);
}

std::string TieredPrefixes::standard_key(const std::string& key) const {
  for (const auto& [own, standard] :
       {std::pair{&metadata_, default_metadata_prefix}, std::pair{&store_, default_store_prefix}}) {
    if (own->empty() || !key.starts_with(*own) || find_broker_config_key(key) != nullptr) continue;
    std::string renamed = std::string{standard} + key.substr(own->size());
    if (find_broker_config_key(renamed) != nullptr) return renamed;
  }
  return key;
}

std::string default_store_root(const BrokerConfig& config) { return config.log_dirs.front() + "-remote"; }

std::optional<TieredSettingsError> resolve_tiered_storage(BrokerConfig& config, const ConfigSource& source,
                                                          std::vector<std::string>& warnings) {
  config.tiered_storage = config.boolean(tiered_storage_key);
  if (!config.tiered_storage) return std::nullopt;
  if (config.uses_znodes() || config.boolean("zookeeper.metadata.migration.enable")) {
    return TieredSettingsError{std::string{tiered_storage_key},
                               "tiered storage needs KRaft mode; remove the setting, or complete the migration first"};
  }
  if (!config.is_broker) return std::nullopt;
  if (auto wrong = check_plug_ins(config)) return wrong;
  StoreSettingsSource from{.property_prefix = config.text("remote.log.storage.manager.impl.prefix").value_or(""),
                           .environment = source.environment,
                           .default_root = default_store_root(config),
                           .working_dir = source.working_dir,
                           .read_file = source.read_file};
  if (from.property_prefix.empty()) from.property_prefix = default_store_prefix;
  for (const auto& [key, value] : config.given()) {
    if (find_store_key(key) != nullptr) from.properties.emplace(key.substr(default_store_prefix.size()), value);
  }
  auto store = parse_store_settings(from);
  if (!store) return TieredSettingsError{{}, std::move(store.error())};
  if (auto wrong = store->backend == StoreBackend::directory ? check_store_root(*store, config) : std::nullopt) return wrong;
  warnings.insert(warnings.end(), store->warnings.begin(), store->warnings.end());
  config.object_store = std::make_shared<const StoreSettings>(*std::move(store));
  return std::nullopt;
}

bool has_remote_storage(const ConfigValues& topic) { return is_true_in(topic, "remote.storage.enable"); }

std::optional<std::string> unsafe_metadata_topic(const ConfigValues& topic, const BrokerConfig& config) {
  const auto text = [&](std::string_view key) {
    const auto at = topic.find(key);
    return at == topic.end() ? std::string_view{} : trim(at->second);
  };
  const std::int64_t wanted_ms = config.integer("rlmm.config.remote.log.metadata.topic.retention.ms");
  const auto retention_ms = parse_integer(text("retention.ms"));
  const bool retains = retention_ms == -1 || (wanted_ms >= 0 && retention_ms >= wanted_ms);
  const bool is_durable = text("flush.messages") == "1" && !is_true_in(topic, "unclean.leader.election.enable");
  if (retains && is_durable && text("retention.bytes") == "-1" && text("cleanup.policy") == "delete") return std::nullopt;
  return fmt::format(
      "{} could lose records; it needs flush.messages=1, retention.ms={}, retention.bytes=-1, cleanup.policy=delete "
      "and no unclean leader election",
      remote_metadata_topic, wanted_ms);
}

std::optional<std::string> check_tiered_topic(std::string_view topic, const ConfigValues& before, const ConfigValues& after,
                                              const ConfigValues& cluster, const BrokerConfig& config) {
  if (topic == remote_metadata_topic && config.tiered_storage && !unsafe_metadata_topic(before, config)) {
    if (auto unsafe = unsafe_metadata_topic(after, config)) return unsafe;
  }
  if (!has_remote_storage(after)) {
    if (!has_remote_storage(before) || is_true_in(after, "remote.log.delete.on.disable")) return std::nullopt;
    return "Disabling remote storage deletes the remote records. To keep them and stop uploading, set "
           "remote.storage.enable=true,remote.log.copy.disable=true. To delete them, set "
           "remote.storage.enable=false,remote.log.delete.on.disable=true.";
  }
  if (!config.tiered_storage) {
    return fmt::format(
        "Invalid value true for configuration remote.storage.enable: tiered storage is disabled; set {}=true on "
        "all brokers and controllers",
        tiered_storage_key);
  }
  if (topic == remote_metadata_topic || protocol::is_internal_topic(topic)) {
    return "Invalid value true for configuration remote.storage.enable: an internal topic must stay local";
  }
  const auto policy = effective_value(*find_topic_config_key("cleanup.policy"), after, config, cluster).value;
  if (policy.value_or("").contains("compact")) {
    return "Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty list.";
  }
  for (const LocalLimit& limit : local_limits) {
    if (auto wrong = check_local_limit(limit, after, cluster, config)) return wrong;
  }
  return std::nullopt;
}

}  // namespace squall::broker
