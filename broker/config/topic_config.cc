#include "broker/config/topic_config.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/assert.h"
#include "core/base/quote.h"
#include "core/protocol/compression.h"

namespace squall::broker {
namespace {

std::string times(const std::string& text, std::int64_t multiplier) {
  if (multiplier == 1) return text;
  const auto number = parse_integer(text);
  SQUALL_ASSERT(number.has_value(), "numbers were checked when the configuration was made");
  return std::to_string(*number < 0 ? *number : *number * multiplier);
}

struct Resolver {
  const ConfigValues& overrides;
  const BrokerConfig& broker;
  const ConfigValues& cluster;
  const ConfigValues& node;

  std::optional<std::string> text(std::string_view key) const {
    const TopicConfigKey* row = find_topic_config_key(key);
    SQUALL_ASSERT(row != nullptr, "the key is in the table");
    return effective_value(*row, overrides, broker, cluster, node).value;
  }
  std::int64_t integer(std::string_view key) const {
    const auto number = parse_integer(text(key).value_or(""));
    SQUALL_ASSERT(number.has_value(), "topic numbers are checked before they are stored");
    return *number;
  }
  std::string word(std::string_view key) const { return std::string{trim(text(key).value_or(""))}; }
  bool boolean(std::string_view key) const { return parse_boolean(text(key).value_or("false")).value_or(false); }
};

TopicCompression compression_named(std::string_view name) {
  if (name == "uncompressed") return TopicCompression::uncompressed;
  if (name == "gzip") return TopicCompression::gzip;
  if (name == "snappy") return TopicCompression::snappy;
  if (name == "lz4") return TopicCompression::lz4;
  if (name == "zstd") return TopicCompression::zstd;
  return TopicCompression::producer;
}

std::int64_t compression_level(const Resolver& from, TopicCompression codec) {
  switch (codec) {
    case TopicCompression::gzip: return from.integer("compression.gzip.level");
    case TopicCompression::lz4: {
      // Kafka's default names the fast compressor, not level 9 of the high-compression one.
      const std::int64_t level = from.integer("compression.lz4.level");
      return level == 9 ? protocol::Compressor::lz4_level : level;
    }
    case TopicCompression::zstd: return from.integer("compression.zstd.level");
    default: return 0;
  }
}

log::LogConfig resolve_log_config(const Resolver& from) {
  const auto int32 = [&](std::string_view key) { return static_cast<std::int32_t>(from.integer(key)); };
  const std::vector<std::string> policy = parse_list(from.text("cleanup.policy").value_or(""));
  log::LogConfig log;
  log.cleanup_delete = std::ranges::find(policy, "delete") != policy.end();
  log.cleanup_compact = std::ranges::find(policy, "compact") != policy.end();
  log.retention_ms = from.integer("retention.ms");
  log.retention_bytes = from.integer("retention.bytes");
  log.segment_bytes = int32("segment.bytes");
  log.segment_ms = from.integer("segment.ms");
  log.segment_jitter_ms = from.integer("segment.jitter.ms");
  log.segment_index_bytes = int32("segment.index.bytes");
  log.index_interval_bytes = int32("index.interval.bytes");
  log.max_message_bytes = int32("max.message.bytes");
  log.flush_messages = from.integer("flush.messages");
  log.flush_ms = from.integer("flush.ms");
  log.file_delete_delay_ms = from.integer("file.delete.delay.ms");
  log.preallocate = from.boolean("preallocate");
  const bool append_time = from.word("message.timestamp.type") == "LogAppendTime";
  log.timestamp_type = append_time ? log::TimestampType::log_append_time : log::TimestampType::create_time;
  log.timestamp_before_max_ms = from.integer("message.timestamp.before.max.ms");
  log.timestamp_after_max_ms = from.integer("message.timestamp.after.max.ms");
  log.delete_retention_ms = from.integer("delete.retention.ms");
  log.min_compaction_lag_ms = from.integer("min.compaction.lag.ms");
  log.max_compaction_lag_ms = from.integer("max.compaction.lag.ms");
  log.min_cleanable_dirty_ratio_ppm = scaled_decimal(from.word("min.cleanable.dirty.ratio"), ppm_digits);
  return log;
}

// A tiered topic is never compacted, even if the brokers' default policy has become `compact`.
void resolve_tiering(const Resolver& from, log::LogConfig& log) {
  log.may_be_tiered = true;
  log.remote_storage = from.boolean("remote.storage.enable");
  if (!log.remote_storage) return;
  log.cleanup_compact = false;
  log.remote_copy_disabled = from.boolean("remote.log.copy.disable");
  const auto inherited = [&](std::string_view key, std::int64_t placeholder, std::int64_t fallback) {
    const std::int64_t value = from.integer(key);
    return value == placeholder ? fallback : value;
  };
  log.local_retention_ms = inherited("local.retention.ms", -2, log.retention_ms);
  log.local_retention_bytes = inherited("local.retention.bytes", -2, log.retention_bytes);
  log.remote_copy_lag_ms = inherited("remote.copy.lag.ms", -1, log.local_retention_ms);
  log.remote_copy_lag_bytes = inherited("remote.copy.lag.bytes", -1, log.local_retention_bytes);
}

}  // namespace

EffectiveValue effective_value(const TopicConfigKey& row, const ConfigValues& overrides, const BrokerConfig& broker,
                               const ConfigValues& cluster, const ConfigValues& node) {
  if (const auto at = overrides.find(row.key.name); at != overrides.end()) return {at->second, ConfigOrigin::topic, {}};
  const std::string_view dynamic_key = row.synonyms.front().broker_key;
  for (const ConfigValues* stored : {&node, &cluster}) {
    const auto at = stored->find(dynamic_key);
    if (at == stored->end()) continue;
    const ConfigKey* const key = find_dynamic_broker_config_key(dynamic_key);
    if (key == nullptr || check_value(*key, at->second)) continue;
    return {at->second, stored == &node ? ConfigOrigin::dynamic_broker : ConfigOrigin::dynamic_default, key->name};
  }
  const Synonym* last = nullptr;
  for (const Synonym& synonym : row.synonyms) {
    if (synonym.broker_key.empty()) break;
    last = &synonym;
    const auto given = broker.given().find(synonym.broker_key);
    if (given != broker.given().end()) {
      return {times(given->second, synonym.multiplier), ConfigOrigin::static_broker, synonym.broker_key};
    }
  }
  if (last != nullptr) {
    if (const auto value = broker.text(last->broker_key)) {
      return {times(*value, last->multiplier), ConfigOrigin::fallback, last->broker_key};
    }
  }
  if (!row.key.default_value) return {};
  return {std::string{*row.key.default_value}, ConfigOrigin::fallback, {}};
}

TopicConfig resolve_topic_config(const ConfigValues& overrides, const BrokerConfig& broker, const ConfigValues& cluster,
                                 const ConfigValues& node) {
  const Resolver from{overrides, broker, cluster, node};
  TopicConfig config;
  config.compression = compression_named(from.word("compression.type"));
  config.compression_level = static_cast<std::int32_t>(compression_level(from, config.compression));
  config.min_insync_replicas = from.integer("min.insync.replicas");
  config.unclean_leader_election = from.boolean("unclean.leader.election.enable");
  const auto throttled = [&](std::string_view key) {
    return ThrottledReplicas::parse(from.text(key).value_or("")).value_or(ThrottledReplicas{});
  };
  config.throttled_leaders = throttled("leader.replication.throttled.replicas");
  config.throttled_followers = throttled("follower.replication.throttled.replicas");
  config.mirror = resolve_mirror_config(overrides);
  config.log = resolve_log_config(from);
  if (broker.tiered_storage) resolve_tiering(from, config.log);
  return config;
}

std::optional<std::string> check_topic_config(std::string_view name, std::string_view value) {
  const TopicConfigKey* row = find_topic_config_key(name);
  if (row == nullptr) return fmt::format("Unknown topic config name: {}", quote(name));
  if (const auto wrong = check_value(row->key, value)) {
    return fmt::format("Invalid value {} for configuration {}: {}", quote(value), quote(name), *wrong);
  }
  if (name.ends_with(".replication.throttled.replicas") && !ThrottledReplicas::parse(value)) {
    return fmt::format(
        "Invalid value {} for configuration {}: must be the literal '*' or a list of replicas in the following "
        "format: [partitionId]:[brokerId],[partitionId]:[brokerId],...",
        quote(value), quote(name));
  }
  return std::nullopt;
}

}  // namespace squall::broker
