#include "core/runtime/loggers.h"

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/assert.h"
#include "core/runtime/events.h"

namespace squall::runtime {
namespace {

constexpr auto logger_level_names =
    std::to_array<std::string_view>({"TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL", "OFF"});

constexpr auto logger_names = std::to_array<std::string_view>({
    "root",
    "kafka",
    "kafka.authorizer.logger",
    "kafka.cluster",
    "kafka.controller",
    "kafka.coordinator",
    "kafka.coordinator.group",
    "kafka.coordinator.transaction",
    "kafka.log",
    "kafka.log.LogCleaner",
    "kafka.log.remote",
    "kafka.network",
    "kafka.network.RequestChannel$",
    "kafka.request.logger",
    "kafka.server",
    "kafka.server.link",
    "org.apache.kafka",
    "org.apache.kafka.common.security",
    "org.apache.kafka.controller",
    "org.apache.kafka.coordinator.group",
    "org.apache.kafka.raft",
    "org.apache.kafka.storage.internals.log.LogCleaner",
    "state.change.logger",
});

// Kafka 4 moved these classes to other packages. Both names of a pair have the same level.
constexpr auto logger_aliases = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"kafka.controller", "org.apache.kafka.controller"},
    {"kafka.coordinator.group", "org.apache.kafka.coordinator.group"},
    {"kafka.log.LogCleaner", "org.apache.kafka.storage.internals.log.LogCleaner"},
});

consteval std::size_t logger_index(std::string_view name) {
  std::size_t index = 0;
  while (logger_names.at(index) != name) ++index;
  return index;
}

std::size_t logger_of(EventName event) {
  using enum EventName;
  switch (event) {
    case authorization_denied:
    case acls_loaded: return logger_index("kafka.authorizer.logger");
    case isr_shrunk:
    case isr_expanded:
    case high_watermark_moved: return logger_index("kafka.cluster");
    case controller_phase:
    case session_expired:
    case controller_elected:
    case topic_created:
    case topic_deleted:
    case partitions_added:
    case logs_compared:
    case config_changed: return logger_index("kafka.controller");
    case coordinator_loaded:
    case coordinator_unloaded:
    case coordinator_unavailable:
    case replication_reduced: return logger_index("kafka.coordinator");
    case group_rebalancing:
    case group_stable: return logger_index("kafka.coordinator.group");
    case transaction_state_changed:
    case transaction_timed_out:
    case producer_fenced: return logger_index("kafka.coordinator.transaction");
    case log_recovered:
    case log_truncated:
    case segment_rolled:
    case segment_deleted:
    case log_start_moved:
    case records_appended:
    case log_flushed:
    case log_dir_failed:
    case duplicate_batch:
    case corrupt_batch_fetched:
    case sequence_gap:
    case checkpoint_ignored:
    case log_quarantined:
    case log_damaged:
    case log_repaired:
    case log_refilled:
    case records_lost:
    case loss_possible:
    case disk_full:
    case log_moved:
    case log_move_failed: return logger_index("kafka.log");
    case log_cleaned:
    case log_uncleanable:
    case segment_swap: return logger_index("kafka.log.LogCleaner");
    case local_log_start_moved:
    case remote_copy_started:
    case remote_copy_finished:
    case remote_copy_aborted:
    case remote_segment_deleted:
    case remote_objects_deleted:
    case remote_storage_failed:
    case remote_read:
    case remote_read_failed:
    case replica_restored:
    case remote_data_damaged:
    case remote_data_restored: return logger_index("kafka.log.remote");
    case listener_opened:
    case connection_opened:
    case connection_closed: return logger_index("kafka.network");
    case request_rejected: return logger_index("kafka.request.logger");
    case link_connected:
    case link_failed:
    case link_incomplete:
    case mirror_failed:
    case mirror_stopped:
    case mirror_fetch_failed:
    case mirror_skipped: return logger_index("kafka.server.link");
    case authentication_failed:
    case jwks_refresh_failed:
    case token_refresh_failed:
    case tls_loaded:
    case tls_reload_failed:
    case tls_handshake_failed: return logger_index("org.apache.kafka.common.security");
    case quorum_role_changed:
    case voter_unreachable:
    case metadata_replayed:
    case metadata_loaded: return logger_index("org.apache.kafka.raft");
    case leader_elected:
    case log_removed: return logger_index("state.change.logger");
    default: return logger_index("kafka.server");
  }
}

std::string_view canonical_logger(std::string_view name) {
  for (const auto& [canonical, alias] : logger_aliases) {
    if (name == alias) return canonical;
  }
  return name;
}

bool is_within_logger(std::string_view name, std::string_view ancestor) {
  return ancestor == root_logger || name == ancestor || (name.starts_with(ancestor) && name[ancestor.size()] == '.');
}

}  // namespace

std::string_view to_string(LoggerLevel level) { return logger_level_names.at(static_cast<std::size_t>(level)); }

std::optional<LoggerLevel> logger_level_named(std::string_view name) {
  using enum LoggerLevel;
  for (const LoggerLevel level : {trace, debug, info, warn, error, fatal}) {
    if (to_string(level) == name) return level;
  }
  return std::nullopt;
}

Loggers::Loggers(LoggerLevel root) {
  for (const std::string_view name : logger_names) loggers_.push_back({name, std::nullopt, root});
  loggers_.front().own = root;
}

bool Loggers::contains(std::string_view name) const { return std::ranges::count(loggers_, name, &Logger::name) > 0; }

void Loggers::set(std::string_view name, std::optional<LoggerLevel> level) {
  SQUALL_ASSERT(contains(name) && (level || name != root_logger), "the change was validated");
  std::ranges::find(loggers_, canonical_logger(name), &Logger::name)->own = level;
  for (Logger& logger : loggers_) {
    for (const Logger& other : loggers_) {
      if (other.own && is_within_logger(canonical_logger(logger.name), other.name)) logger.effective = *other.own;
    }
  }
}

LoggerLevel Loggers::threshold_of(EventName event) const { return loggers_[logger_of(event)].effective; }

}  // namespace squall::runtime
