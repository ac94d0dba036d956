#include "broker/storage/repair_metadata.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/storage/format.h"
#include "core/log/damage/damage.h"
#include "core/log/directory/checkpoint_text.h"
#include "core/log/directory/log_dir.h"
#include "core/log/files.h"
#include "raft/metadata/metadata_topic.h"
#include "raft/quorum/log_index.h"
#include "raft/quorum/quorum_state.h"
#include "raft/shell/last_vote.h"
#include "raft/shell/metadata_log.h"
#include "raft/shell/snapshot_file.h"

namespace squall::broker {
namespace {

// Rewrites a checkpoint without the metadata log. `parse` and `format` convert between its text and a map.
template <class Parse, class Format>
runtime::Result<void> drop_metadata_entry(runtime::World& world, const std::string& path, Parse parse, Format format) {
  const auto bytes = log::read_file(world, path);
  if (!bytes) return std::unexpected(bytes.error());
  auto entries = *bytes ? parse(as_text(**bytes)) : std::nullopt;
  if (!entries || entries->erase({std::string{raft::metadata_topic_name}, PartitionIndex{0}}) == 0) return {};
  return log::write_file_atomically(world, path, as_bytes(format(*entries)));
}

runtime::Result<void> drop_metadata_entries(runtime::World& world, const std::string& log_dir) {
  const auto format = [](const log::OffsetCheckpoint& offsets) { return log::to_text(offsets); };
  for (const std::string_view name :
       {log::recovery_point_checkpoint_name, log::log_start_checkpoint_name, log::high_watermark_checkpoint_name}) {
    auto dropped = drop_metadata_entry(world, fmt::format("{}/{}", log_dir, name), log::parse_offset_checkpoint, format);
    if (!dropped) return dropped;
  }
  return drop_metadata_entry(world, fmt::format("{}/{}", log_dir, log::damage_list_name), log::parse_damage_list,
                             log::damage_list_text);
}

// The old files go into a subdirectory: Squall and Kafka both ignore that, but would take a sibling for a log.
runtime::Result<std::string> move_metadata_files(runtime::World& world, const std::string& dir, bool keeps_vote) {
  const auto entries = world.list(dir);
  if (!entries) return std::unexpected(entries.error());
  std::string name = "replaced-1";
  for (int number = 2; std::ranges::count(*entries, name, &runtime::DirectoryEntry::name) > 0; ++number) {
    name = fmt::format("replaced-{}", number);
  }
  std::string kept = fmt::format("{}/{}", dir, name);
  if (auto made = world.create_dir(kept); !made) return std::unexpected(made.error());
  if (auto synced = world.sync_dir(dir); !synced) return std::unexpected(synced.error());
  for (const runtime::DirectoryEntry& entry : *entries) {
    const std::string path = fmt::format("{}/{}", dir, entry.name);
    if (entry.is_directory || entry.name == raft::repair_marker_name || entry.name == raft::last_vote_name) continue;
    if (entry.name == raft::quorum_state_name && keeps_vote) continue;
    const bool is_bootstrap = raft::parse_snapshot_file_name(entry.name) == raft::bootstrap_snapshot;
    if (is_bootstrap && raft::read_snapshot_file(world, path, raft::bootstrap_snapshot.epoch, {})) continue;
    if (auto moved = world.rename(path, fmt::format("{}/{}", kept, entry.name)); !moved) return std::unexpected(moved.error());
  }
  for (const std::string& changed : {kept, dir}) {
    if (auto synced = world.sync_dir(changed); !synced) return std::unexpected(synced.error());
  }
  return kept;
}

}  // namespace

bool can_repair_metadata(const BrokerConfig& config) {
  constexpr std::size_t voters_min = 3;
  return !config.uses_znodes() && (!config.is_controller || config.quorum_voters.size() >= voters_min);
}

std::expected<std::string, StartError> repair_metadata(runtime::World& world, const BrokerConfig& config) {
  const std::string& log_dir = config.metadata_log_dir;
  const std::string dir = raft::metadata_log_path(log_dir);
  const auto unsupported = [] {
    return cannot_start(ExitCode::bad_usage,
                        "repair-metadata needs a KRaft broker, or a voter of a static quorum of at least three; in a dynamic "
                        "quorum, replace the voter instead; otherwise restore its directory from a backup");
  };
  const auto failed = [&](runtime::IoError error) {
    return cannot_start(
        ExitCode::storage_failed,
        fmt::format("{}: {}; stop the node, check the disk, and run repair-metadata again", dir, runtime::to_string(error)));
  };
  if (!can_repair_metadata(config)) return unsupported();
  const auto cluster = formatted_cluster(world, config);
  if (!cluster) return std::unexpected(cluster.error());
  if (cluster->empty()) {
    return cannot_start(ExitCode::corrupt_metadata,
                        fmt::format("{}: not formatted; run `squall-broker format`, then repair-metadata", log_dir));
  }
  const auto lock = world.lock(fmt::format("{}/{}", log_dir, log::lock_name));
  if (!lock) return failed(lock.error());
  const auto bytes = log::read_file(world, fmt::format("{}/{}", dir, raft::quorum_state_name));
  if (!bytes) return failed(bytes.error());
  const auto state = raft::parse_quorum_state(*bytes ? as_text(**bytes) : "");
  if (config.is_controller && state && state->data_version > 0) return unsupported();
  if (auto made = create_dirs(world, dir); !made) return failed(made.error());
  // The marker comes first: from here on, no start votes with what is left of the log.
  if (config.is_controller) {
    const auto marked = log::write_file_atomically(world, fmt::format("{}/{}", dir, raft::repair_marker_name), {});
    if (!marked) return failed(marked.error());
  }
  if (auto dropped = drop_metadata_entries(world, log_dir); !dropped) return failed(dropped.error());
  auto kept = move_metadata_files(world, dir, state.has_value());
  if (!kept) return failed(kept.error());
  return *std::move(kept);
}

}  // namespace squall::broker
