// The broker settings of tiered storage (KIP-405, KIP-950, KIP-956), and the rules for its topic settings.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "broker/config/config.h"
#include "broker/config/config_keys.h"

namespace squall::broker {

inline constexpr std::string_view remote_metadata_topic = "__remote_log_metadata";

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

}  // namespace squall::broker
