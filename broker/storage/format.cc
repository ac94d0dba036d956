#include "broker/storage/format.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>

#include "broker/config/config_schema.h"
#include "broker/storage/emptied_directory.h"
#include "broker/storage/lost_identity.h"
#include "broker/storage/scram_option.h"
#include "core/base/reached.h"
#include "core/log/directory/meta_properties.h"
#include "core/log/files.h"
#include "core/log/topic_partition.h"
#include "raft/controller/feature_support.h"
#include "raft/controller/features.h"
#include "raft/metadata/metadata_topic.h"
#include "raft/metadata/record_version.h"
#include "raft/shell/format.h"

namespace squall::broker {
namespace {

std::unexpected<StartError> failed(ExitCode code, std::string message) {
  return std::unexpected(StartError{code, std::move(message)});
}

std::string properties_path(const std::string& dir) { return fmt::format("{}/{}", dir, log::meta_properties_name); }

// What is in the directory's meta.properties; nothing if there is no such file.
std::expected<std::optional<log::MetaProperties>, StartError> read_properties(runtime::World& world, const std::string& dir) {
  const auto bytes = log::read_file(world, properties_path(dir));
  if (!bytes) {
    return failed(ExitCode::storage_failed, fmt::format("{}: cannot be read: {}; check the disk and try again",
                                                        properties_path(dir), runtime::to_string(bytes.error())));
  }
  if (!*bytes) return std::nullopt;
  auto parsed = log::parse_meta_properties(as_text(**bytes));
  if (!parsed) {
    return failed(ExitCode::corrupt_metadata, fmt::format("{}: {}; restore it from a backup, or rename it and run "
                                                          "`squall-broker format --ignore-formatted`, which keeps the logs",
                                                          properties_path(dir), parsed.error()));
  }
  return *parsed;
}

std::vector<std::string> all_dirs(const BrokerConfig& config) {
  std::vector<std::string> dirs = config.is_broker ? config.log_dirs : std::vector<std::string>{};
  if (std::ranges::find(dirs, config.metadata_log_dir) == dirs.end()) dirs.push_back(config.metadata_log_dir);
  return dirs;
}

// An interrupted format can leave the metadata log's directory, with at most the snapshot of the initial voters.
bool is_left_by_format(const runtime::DirectoryEntry& entry) {
  return entry.name.starts_with(raft::snapshot_file_name(raft::bootstrap_snapshot));
}

runtime::Result<bool> has_unused_metadata_log(runtime::World& world, const BrokerConfig& config, const std::string& dir) {
  if (dir != config.metadata_log_dir || !config.is_controller) return false;
  const auto entries = world.list(raft::metadata_log_path(dir));
  if (!entries && entries.error() != runtime::IoError::not_found) return std::unexpected(entries.error());
  return entries && std::ranges::all_of(*entries, is_left_by_format);
}

runtime::Result<void> remove_unused_metadata_log(runtime::World& world, const BrokerConfig& config, const std::string& dir) {
  const auto is_unused = has_unused_metadata_log(world, config, dir);
  if (!is_unused) return std::unexpected(is_unused.error());
  return *is_unused ? log::remove_directory(world, raft::metadata_log_path(dir)) : runtime::Result<void>{};
}

struct FormatPlan {
  std::vector<std::string> unformatted;
  std::vector<std::string> with_logs;  // those that have only lost their meta.properties
  bool keeps_metadata_log = false;
  std::set<Uuid> taken_ids;
};

// Adds the directory to `plan`.
std::expected<void, StartError> check_dir(runtime::World& world, const BrokerConfig& config, const FormatOptions& options,
                                          const std::string& dir, FormatPlan& plan) {
  const auto present = read_properties(world, dir);
  if (!present) return std::unexpected(present.error());
  if (*present) {
    const log::MetaProperties& theirs = **present;
    if (theirs.cluster_id != options.cluster_id || theirs.node_id != config.node_id) {
      return failed(ExitCode::bad_usage,
                    fmt::format("{}: belongs to node {} of cluster {}; use these ids, or choose another directory",
                                properties_path(dir), theirs.node_id, theirs.cluster_id));
    }
    // A format that was killed may not have synced the directory entry. Only the metadata directory is required to start.
    if (const auto synced = world.sync_dir(dir); !synced && dir == config.metadata_log_dir) {
      return failed(ExitCode::storage_failed, fmt::format("{}: cannot be synced: {}; check the disk and try again", dir,
                                                          runtime::to_string(synced.error())));
    }
    reached<"regression: a format finds a formatted directory">();
    plan.taken_ids.insert(theirs.directory_id);
    if (options.ignore_formatted) return {};
    return failed(ExitCode::bad_usage,
                  fmt::format("{}: already formatted; pass --ignore-formatted to skip it", properties_path(dir)));
  }
  plan.unformatted.push_back(dir);
  const bool has_metadata = dir == config.metadata_log_dir && has_used_metadata_log(world, config);
  plan.keeps_metadata_log = plan.keeps_metadata_log || has_metadata;
  if (has_metadata || !stored_partitions(world, dir).empty()) plan.with_logs.push_back(dir);
  return {};
}

// `records` starts with metadata.version.
std::expected<void, std::string> add_scram_users(runtime::World& world, const FormatOptions& options, raft::Records& records) {
  const raft::MetadataVersion version{std::get<protocol::FeatureLevelRecord>(records.front()).feature_level};
  for (std::size_t index = 0; index < options.scram_users.size(); ++index) {
    if (!version.has_scram()) return std::unexpected("--add-scram needs metadata.version 3.5-IV2 or later");
    std::array<std::uint8_t, 24> salt{};
    world.fill_secure_random(salt);
    auto record = parse_scram_option(options.scram_users[index], salt);
    if (!record) return std::unexpected(fmt::format("--add-scram number {}: {}", index + 1, record.error()));
    records.emplace_back(*std::move(record));
  }
  return {};
}

}  // namespace

runtime::Result<void> create_dirs(runtime::World& world, const std::string& path) {
  using enum runtime::IoError;
  runtime::Result<void> durable;
  const auto note = [&](const runtime::Result<void>& synced) {
    if (synced) return;
    // Other errors mean that the parent is missing, or that this process can never sync it.
    if (synced.error() == io_failure || synced.error() == no_space || synced.error() == too_many_open) durable = synced;
  };
  for (std::size_t slash = path.find('/', 1); slash != std::string::npos; slash = path.find('/', slash + 1)) {
    const std::string part = path.substr(0, slash);
    (void)world.create_dir(part);
    note(world.sync_dir(log::parent_of(part)));
  }
  (void)world.create_dir(path);
  note(world.sync_dir(log::parent_of(path)));
  return durable;
}

std::expected<std::string, StartError> formatted_cluster(runtime::World& world, const BrokerConfig& config) {
  const auto properties = read_properties(world, config.metadata_log_dir);
  if (!properties) return std::unexpected(properties.error());
  return *properties ? (*properties)->cluster_id : std::string{};
}

bool has_used_metadata_log(runtime::World& world, const BrokerConfig& config) {
  const auto entries = world.list(raft::metadata_log_path(config.metadata_log_dir));
  return entries && !std::ranges::all_of(*entries, is_left_by_format);
}

raft::Records first_records(const BrokerConfig& config) {
  std::map<std::string, std::int16_t> features{{std::string{raft::metadata_version_feature}, raft::metadata_version_default},
                                               {std::string{raft::elr_version_feature}, 1},
                                               {std::string{raft::group_version_feature}, 1}};
  if (!config.boolean("zookeeper.metadata.migration.enable")) {
    features.emplace(raft::transaction_version_feature, raft::transaction_version_max);
    features.merge(raft::default_protocol_levels(raft::metadata_version_default));
  }
  return raft::bootstrap_records(features, BrokerConfigSchema{config});
}

std::string new_cluster_id(runtime::World& world) {
  Random random = world.fork_random("cluster-id");
  return Uuid::random(random).to_string();
}

std::expected<std::vector<std::string>, StartError> format_node(runtime::World& world, const BrokerConfig& config,
                                                                const FormatOptions& options) {
  // Kafka takes any text. These characters need no escape in meta.properties.
  constexpr std::string_view allowed = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-.+/=";
  constexpr std::size_t id_bytes_max = 80;
  const std::string& id = options.cluster_id;
  if (id.empty() || id.size() > id_bytes_max || id.find_first_not_of(allowed) != std::string::npos) {
    return failed(ExitCode::bad_usage, fmt::format("invalid cluster id '{}'; use up to {} letters, digits and _-.+/=, or "
                                                   "generate one with `squall-broker random-uuid`",
                                                   id, id_bytes_max));
  }
  Random ids = world.fork_random("directory-ids");
  Uuid metadata_directory = Uuid::random(ids);
  const auto voters = first_voters(config, options, metadata_directory);
  if (!voters) return failed(ExitCode::bad_usage, voters.error());
  const bool dynamic = *voters || (options.first_voters == FirstVoters::none && config.quorum_voters.empty());
  auto records = format_records(config, options, dynamic);
  if (!records) return failed(ExitCode::bad_usage, records.error());
  if (const auto added = add_scram_users(world, options, *records); !added) return failed(ExitCode::bad_usage, added.error());
  if (*voters) {
    if (const raft::Voter* self = (*voters)->find(config.node_id)) metadata_directory = self->key.directory;
  }
  FormatPlan plan;
  for (const std::string& dir : all_dirs(config)) {
    if (const auto checked = check_dir(world, config, options, dir, plan); !checked) return std::unexpected(checked.error());
  }
  std::map<std::string, Uuid> recorded;
  if (!plan.with_logs.empty()) {
    auto found = recorded_directory_ids(world, config, plan.with_logs, plan.taken_ids);
    if (!found) return failed(ExitCode::bad_usage, found.error());
    recorded = *std::move(found);
  }
  std::vector<std::string> report;
  for (const std::string& dir : plan.unformatted) {
    if (const auto created = create_dirs(world, dir); !created) {
      return failed(ExitCode::storage_failed,
                    fmt::format("{}: cannot sync a parent directory: {}; check the disk and try again", dir,
                                runtime::to_string(created.error())));
    }
    if (dir == config.metadata_log_dir && config.is_controller && !plan.keeps_metadata_log) {
      // Of a format that was cut short before the directory was its node's: there are no logs beside it.
      (void)world.remove(fmt::format("{}/{}", dir, raft::bootstrap_file_name));
      if (const auto removed = remove_unused_metadata_log(world, config, dir); !removed) {
        return failed(ExitCode::storage_failed, fmt::format("{}: {}; check the disk and try again",
                                                            raft::metadata_log_path(dir), runtime::to_string(removed.error())));
      }
      const raft::FormatOptions metadata{
          .metadata_log_dir = dir, .bootstrap = *records, .initial_voters = *voters, .now_ms = to_ms(world.wall_now())};
      if (auto written = raft::format_metadata_dir(world, metadata); !written) {
        return failed(ExitCode::storage_failed, written.error());
      }
    }
    // Last: a directory is formatted when it has this.
    const Uuid directory = dir == config.metadata_log_dir ? metadata_directory : Uuid::random(ids);
    const bool has_logs = std::ranges::count(plan.with_logs, dir) > 0;
    const log::MetaProperties properties{.version = has_logs && config.uses_znodes() ? 0 : 1,
                                         .cluster_id = options.cluster_id,
                                         .node_id = config.node_id,
                                         .directory_id = recorded.contains(dir) ? recorded.at(dir) : directory};
    auto written = config.is_broker ? mark_directory_in_use(world, dir) : runtime::Result<void>{};
    if (written) written = log::write_file_atomically(world, properties_path(dir), as_bytes(log::to_text(properties)));
    if (!written) {
      return failed(ExitCode::storage_failed, fmt::format("{}: cannot be written: {}; check the disk and try again",
                                                          properties_path(dir), runtime::to_string(written.error())));
    }
    report.push_back(fmt::format("formatted {} for node {} of cluster {}, directory {}", dir, config.node_id,
                                 options.cluster_id, properties.directory_id.to_string()));
    if (has_logs) report.back() += recorded.contains(dir) ? "; it keeps its logs and its directory id" : "; it keeps its logs";
  }
  return report;
}

}  // namespace squall::broker
