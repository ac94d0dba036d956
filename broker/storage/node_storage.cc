#include "broker/storage/node_storage.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/storage/emptied_directory.h"
#include "broker/storage/format.h"
#include "core/log/directory/meta_properties.h"
#include "raft/metadata/metadata_topic.h"
#include "raft/shell/metadata_log.h"

namespace squall::broker {

NodeStorage::NodeStorage(runtime::World& world, const BrokerConfig& config, const AppliedMetadata& metadata,
                         Callbacks callbacks)
    : world_{world}, config_{config}, metadata_{metadata}, callbacks_{std::move(callbacks)} {}

std::expected<void, StartError> NodeStorage::open(std::string& cluster_id) {
  if (auto known = read_cluster_id(cluster_id); !known) return known;
  const std::vector<std::string> log_dirs =
      config_.is_broker ? config_.log_dirs : std::vector<std::string>{config_.metadata_log_dir};
  const bool shared = std::ranges::find(log_dirs, config_.metadata_log_dir) != log_dirs.end();
  const auto create = [&](const std::string& dir) {
    if (const auto created = create_dirs(world_, dir); !created) unsynced_dirs_.emplace(dir, created.error());
  };
  for (const std::string& dir : log_dirs) create(dir);
  if (!shared) create(config_.metadata_log_dir);
  std::vector<std::string> unreadable;
  for (const std::string& dir : log_dirs) {
    if (!config_.is_broker) break;
    const auto is_bare = is_bare_directory(world_, dir);
    // After a transient error, an emptied directory must not come online with its old id. The manager meets lasting ones
    // itself.
    if (!is_bare && is_bare.error() == runtime::IoError::io_failure) unreadable.push_back(dir);
    if (!is_bare.value_or(false)) continue;
    const auto is_ours = renew_directory_id(world_, dir, cluster_id, config_.node_id);
    if (!is_ours) return std::unexpected(is_ours.error());
    if (!*is_ours) break;  // `open_manager` rejects it
    if (const auto marked = mark_directory_in_use(world_, dir); !marked) unsynced_dirs_.emplace(dir, marked.error());
  }

  log::LogManagerOptions options = manager_options(log_dirs, cluster_id);
  options.unreadable_dirs = std::move(unreadable);
  auto logs = open_manager(std::move(options));
  if (!logs) return std::unexpected(logs.error());
  logs_ = std::move(*logs);
  cluster_id = logs_->cluster_id();
  if (shared) return {};
  auto metadata_logs = open_manager(manager_options({config_.metadata_log_dir}, cluster_id));
  if (!metadata_logs) return std::unexpected(metadata_logs.error());
  metadata_logs_ = std::move(*metadata_logs);
  return {};
}

std::expected<void, StartError> NodeStorage::open_metadata_only(std::string& cluster_id) {
  metadata_only_ = true;
  return open(cluster_id);
}

void NodeStorage::start() {
  logs_->start();
  if (metadata_logs_) metadata_logs_->start();
}

void NodeStorage::shutdown(std::int64_t broker_epoch) {
  if (logs_) logs_->shutdown(broker_epoch);
  if (metadata_logs_) metadata_logs_->shutdown(broker_epoch);
}

std::optional<std::string> NodeStorage::fatal_error_after(const std::string& dir) const {
  constexpr std::string_view remedy = "check the disk, its free space and the limit on open files, then restart the node";
  auto dirs = logs_->dirs();
  if (std::ranges::none_of(dirs, &log::LogDirInfo::online)) {
    std::string why;
    for (const log::LogDirInfo& info : dirs) why += fmt::format("{}{}: {}", why.empty() ? "" : "; ", info.path, info.failure);
    return fmt::format("all log directories have failed ({}); {}", why, remedy);
  }
  if (dir != config_.metadata_log_dir || config_.uses_znodes()) return std::nullopt;
  if (metadata_logs_) dirs = metadata_logs_->dirs();
  const auto lost = std::ranges::find(dirs, dir, &log::LogDirInfo::path);
  const std::string why = lost == dirs.end() ? "while it was opened" : lost->failure;
  return fmt::format("{}: the directory of the metadata log has failed ({}); {}", dir, why, remedy);
}

std::expected<void, StartError> NodeStorage::read_cluster_id(std::string& cluster_id) const {
  const auto formatted = formatted_cluster(world_, config_);
  if (!formatted) return std::unexpected(formatted.error());
  if (config_.uses_znodes()) {
    if (formatted->empty() || *formatted == cluster_id) return {};
    return cannot_start(ExitCode::corrupt_metadata,
                        fmt::format("{}: belongs to cluster {}, but the ensemble in zookeeper.connect belongs to cluster {}; "
                                    "correct log.dirs or zookeeper.connect",
                                    config_.metadata_log_dir, *formatted, cluster_id));
  }
  cluster_id = *formatted;
  if (!cluster_id.empty() || config_.is_alone()) return {};
  if (has_used_metadata_log(world_, config_)) {
    return cannot_start(ExitCode::corrupt_metadata,
                        fmt::format("{}: {}", config_.metadata_log_dir, log::lost_meta_properties_text));
  }
  return cannot_start(ExitCode::corrupt_metadata,
                      fmt::format("{}: not formatted; if node {} is new, run `squall-broker format` with its configuration "
                                  "and its cluster id; otherwise mount its disk or restore it from a backup, or, only if "
                                  "other in-sync replicas hold all of it, format it and let it replicate everything again; a "
                                  "voter of a static quorum also needs `squall-broker repair-metadata` after the format",
                                  config_.metadata_log_dir, config_.node_id));
}

log::LogManagerOptions NodeStorage::manager_options(const std::vector<std::string>& dirs, const std::string& cluster_id) const {
  log::LogManagerOptions options;
  options.log_dirs = dirs;
  options.unsynced_dirs = unsynced_dirs_;
  options.cluster_id = cluster_id;
  options.node_id = config_.node_id;
  options.meta_properties_version = config_.uses_znodes() ? 0 : 1;
  options.config_of = [this](std::string_view topic) {
    if (topic != raft::metadata_topic_name) return metadata_.topic_config(topic).log;
    return raft::metadata_log_config(static_cast<std::int32_t>(config_.integer("metadata.log.segment.bytes")),
                                     config_.integer("metadata.log.segment.ms"));
  };
  options.retention_check_interval_ms = config_.integer("log.retention.check.interval.ms");
  options.recovery_point_checkpoint_interval_ms = config_.integer("log.flush.offset.checkpoint.interval.ms");
  options.log_start_checkpoint_interval_ms = config_.integer("log.flush.start.offset.checkpoint.interval.ms");
  options.high_watermark_checkpoint_interval_ms = config_.integer("replica.high.watermark.checkpoint.interval.ms");
  options.producer_id_expiration_ms = config_.integer("producer.id.expiration.ms");
  options.producer_id_expiration_check_interval_ms = config_.integer("producer.id.expiration.check.interval.ms");
  options.recovery_fibers_per_dir = static_cast<std::int32_t>(config_.integer("num.recovery.threads.per.data.dir"));
  // Tiered storage takes a replica without a Partition for a removed one.
  if (const std::int64_t logs = config_.integer("squall.log.start.open.max"); logs >= 0 && config_.object_store == nullptr)
    options.start_logs_max = static_cast<std::size_t>(logs);
  if (const std::int64_t bytes = config_.integer("squall.log.checkpoint.bytes"); bytes > 0)
    options.checkpoint_bytes_min = static_cast<std::uint64_t>(bytes);
  if (metadata_only_) options.only_topic = raft::metadata_topic_name;
  options.reserve_bytes =
      static_cast<std::uint64_t>(config_.optional_integer("squall.log.reserve.bytes").value_or(std::int64_t{64} << 20U));
  options.knows_topic = [this](std::string_view topic) { return metadata_.image().find(topic) != nullptr; };
  options.on_dir_failed = callbacks_.on_dir_failed;
  options.on_tick = callbacks_.on_tick;
  options.on_log_start_moved = callbacks_.on_log_start_moved;
  return options;
}

std::expected<std::unique_ptr<log::LogManager>, StartError> NodeStorage::open_manager(log::LogManagerOptions options) const {
  auto logs = std::make_unique<log::LogManager>(world_, std::move(options));
  if (auto opened = logs->open(); !opened) {
    const bool identity = opened.error().bad_identity;
    return cannot_start(identity ? ExitCode::corrupt_metadata : ExitCode::storage_failed,
                        fmt::format("{}: {}", opened.error().dir, opened.error().reason));
  }
  return logs;
}

}  // namespace squall::broker
