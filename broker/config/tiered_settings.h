// The broker settings of tiered storage (KIP-405, KIP-950, KIP-956), and the rules for its topic settings.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/config.h"
#include "broker/config/config_keys.h"
#include "broker/config/properties.h"

namespace squall::broker {

inline constexpr std::string_view remote_metadata_topic = "__remote_log_metadata";
inline constexpr std::string_view tiered_storage_key = "remote.log.storage.system.enable";
inline constexpr std::string_view default_store_prefix = "rsm.config.";
inline constexpr std::string_view default_metadata_prefix = "rlmm.config.";
inline constexpr std::string_view topic_based_manager_class =
    "org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager";

struct RemoteQuota {
  std::int64_t bytes_per_second = INT64_MAX;  // INT64_MAX: unlimited
  Duration window{};                          // window.num times window.size.seconds
};

struct TieredSettings {
  bool enabled = false;          // remote.log.storage.system.enable
  Duration task_interval{};      // remote.log.manager.task.interval.ms
  Duration retry_backoff{};      // remote.log.manager.task.retry.backoff.ms
  Duration retry_backoff_max{};  // remote.log.manager.task.retry.backoff.max.ms
  Duration orphan_interval{};    // squall.remote.orphan.check.interval.ms
  std::int64_t block_bytes = 0;  // squall.remote.block.bytes
  std::int64_t copiers = 0;      // remote.log.manager.copier.thread.pool.size
  std::int64_t expirers = 0;     // remote.log.manager.expiration.thread.pool.size
  RemoteQuota copy_quota;        // remote.log.manager.copy.*
  RemoteQuota fetch_quota;       // remote.log.manager.fetch.*

  Duration fetch_max_wait{};               // remote.fetch.max.wait.ms
  Duration list_offsets_timeout{};         // remote.list.offsets.request.timeout.ms
  std::int64_t readers = 0;                // remote.log.reader.threads
  std::int64_t pending_reads_max = 0;      // remote.log.reader.max.pending.tasks
  std::int64_t index_cache_bytes = 0;      // remote.log.index.file.cache.total.size.bytes
  std::int64_t data_cache_bytes = 0;       // squall.remote.cache.bytes
  std::int64_t read_ahead_bytes = 0;       // squall.remote.read.ahead.bytes
  bool follower_starts_at_tiered = false;  // follower.fetch.last.tiered.offset.enable
};

// `node` and `cluster` are the dynamic settings of this broker and of all brokers.
[[nodiscard]] TieredSettings resolve_tiered_settings(const BrokerConfig& config, const ConfigValues& node = {},
                                                     const ConfigValues& cluster = {});

// ---- server.properties ----

[[nodiscard]] std::span<const ConfigKey> tiered_config_keys();
// The row that all settings of the object store share, if `name` is one of them.
[[nodiscard]] const ConfigKey* find_store_key(std::string_view name);
// Without tiered storage, removes and returns its settings. Their values are then not checked, so they cannot stop a start.
[[nodiscard]] std::vector<Property> remove_unused_tiered_keys(std::map<std::string, Property, std::less<>>& properties);

// The prefixes that a configuration has chosen in place of `rsm.config.` and `rlmm.config.`.
class TieredPrefixes {
 public:
  TieredPrefixes() = default;
  TieredPrefixes(std::span<const Property> lines, const ConfigSource& source);
  // `key` with the default prefix in place of a chosen one.
  [[nodiscard]] std::string standard_key(const std::string& key) const;

 private:
  std::string store_;
  std::string metadata_;
};

struct TieredSettingsError {
  std::string key;  // empty if the message names it
  std::string message;
};
// Sets `config.tiered_storage` and `config.object_store`. The roles and directories are resolved already.
[[nodiscard]] std::optional<TieredSettingsError> resolve_tiered_storage(BrokerConfig& config, const ConfigSource& source,
                                                                        std::vector<std::string>& warnings);
// The directory store of a single-node cluster that names no store.
[[nodiscard]] std::string default_store_root(const BrokerConfig& config);

// ---- topics ----

// Whether a topic's own settings have remote.storage.enable=true.
[[nodiscard]] bool has_remote_storage(const ConfigValues& topic);
// Why __remote_log_metadata could lose records with these settings of its own.
[[nodiscard]] std::optional<std::string> unsafe_metadata_topic(const ConfigValues& topic, const BrokerConfig& config);
// Why a topic's own settings may not change from `before` to `after`. `cluster` has the dynamic defaults of all brokers.
[[nodiscard]] std::optional<std::string> check_tiered_topic(std::string_view topic, const ConfigValues& before,
                                                            const ConfigValues& after, const ConfigValues& cluster,
                                                            const BrokerConfig& config);

}  // namespace squall::broker
