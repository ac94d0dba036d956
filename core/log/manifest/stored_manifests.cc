#include "core/log/manifest/stored_manifests.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/log/directory/checkpoint_text.h"
#include "core/log/directory/for_each_log.h"
#include "core/log/directory/log_dir.h"
#include "core/log/files.h"
#include "core/log/segment/batch_scanner.h"

namespace squall::log {
namespace {

bool belongs_to(const LogManifest& manifest, const TopicPartition& partition, const DirectoryManifest::Entry* listed) {
  const bool has_both_ids = listed != nullptr && !listed->topic_id.is_zero() && !manifest.topic_id.is_zero();
  return manifest.partition.value_or(partition) == partition && (!has_both_ids || listed->topic_id == manifest.topic_id);
}

runtime::Result<StoredLogManifest> read_log_manifest(runtime::World& world, const std::string& dir,
                                                     const TopicPartition& partition, const DirectoryManifest::Entry* listed) {
  const auto path_of = [&](std::string_view name) { return fmt::format("{}/{}/{}", dir, directory_name(partition), name); };
  const auto first = read_file(world, path_of(log_manifest_name));
  if (!first) return std::unexpected(first.error());
  const auto marker = world.open(path_of(last_use_marker_name), runtime::OpenMode::read);
  if (!marker && marker.error() != runtime::IoError::not_found) return std::unexpected(marker.error());
  // A release that writes version 1 removes the marker, and leaves the other copy out of date.
  auto second = marker ? std::optional<ByteBuffer>{} : read_file(world, path_of(version_1_copy_name));
  const bool has_version_1_copy = second && *second;
  if (second && !*second) second = read_file(world, path_of(log_manifest_copy_name));
  if (!second) return std::unexpected(second.error());
  const auto parse = [](const std::optional<ByteBuffer>& bytes) { return parse_log_manifest(bytes ? as_text(*bytes) : ""); };
  StoredLogManifest stored{.manifest = parse(*first), .has_marker = marker || has_version_1_copy};
  stored.is_first_intact = stored.manifest.has_value();
  stored.is_copy_intact = stored.is_first_intact && *first == *second;
  if (stored.is_copy_intact) return stored;
  auto copy = parse(*second);
  const auto rank = [&](const LogManifest& one) { return std::pair{belongs_to(one, partition, listed), one.generation}; };
  if (!copy || (stored.manifest && rank(*stored.manifest) >= rank(*copy))) return stored;
  return StoredLogManifest{.manifest = std::move(copy), .has_marker = stored.has_marker, .is_copy_intact = true};
}

// Every broker rewrites the high watermarks as soon as it has partitions, and both files at a clean shutdown.
// Returns whether either exists.
runtime::Result<bool> inspect_checkpoints(runtime::World& world, const std::string& dir, StoredManifests& stored) {
  bool exists = false;
  for (const std::string_view name : {recovery_point_checkpoint_name, high_watermark_checkpoint_name}) {
    const auto bytes = read_file(world, fmt::format("{}/{}", dir, name));
    if (!bytes) return std::unexpected(bytes.error());
    const std::string_view text = *bytes ? as_text(**bytes) : "";
    exists = exists || bytes->has_value();
    const bool is_foreign = is_foreign_checkpoint(text);
    stored.has_foreign_checkpoint = stored.has_foreign_checkpoint || is_foreign;
    if (name == recovery_point_checkpoint_name && !stored.directory && !is_foreign)
      stored.is_directory_manifest_lost |= !parse_offset_checkpoint(text).value_or(OffsetCheckpoint{}).empty();
  }
  return exists;
}

// Another broker loads all partitions, which removes their markers, and it replaces a checkpoint or the clean-shutdown marker.
// Missing files alone must not count, or an operator who removes them would switch the manifests off.
bool has_other_broker_run(const StoredManifests& stored, std::string_view shutdown_marker) {
  if (is_own_clean_shutdown(shutdown_marker)) return false;  // also if the manifest is from an older backup
  const std::optional<std::int64_t> shutdown_epoch = parse_clean_shutdown(shutdown_marker);
  const std::optional<std::int64_t> own_epoch = stored.directory ? stored.directory->shutdown_epoch : std::nullopt;
  if (shutdown_epoch >= 0 && own_epoch == shutdown_epoch) return false;
  const bool has_later_shutdown = stored.directory && shutdown_epoch >= 0 && shutdown_epoch > own_epoch;
  if (!stored.has_foreign_checkpoint && !has_later_shutdown) return false;
  int markers = 0;
  int missing_markers = 0;
  bool has_recreated_log = false;
  for (const auto& [name, log] : stored.logs) {
    if (!is_partition_log(name)) continue;
    if (log.has_marker || log.manifest) ++(log.has_marker ? markers : missing_markers);
    const DirectoryManifest::Entry* const listed = stored.entry_of(name);
    has_recreated_log = has_recreated_log || (!log.manifest && listed != nullptr && listed->generation > 0);
  }
  return missing_markers > 1 || (markers == 0 && (missing_markers == 1 || has_later_shutdown || has_recreated_log));
}

// Kafka rewrites the metadata log's `quorum-state` at every start. Only a release with manifests puts a checksum into it.
bool has_own_quorum_state(runtime::World& world, const std::string& dir, const TopicPartition& log) {
  const auto bytes = read_file(world, fmt::format("{}/{}/quorum-state", dir, directory_name(log))).value_or(std::nullopt);
  const std::string_view text = bytes ? as_text(*bytes) : "";
  return text.contains(R"("squall":)") && !text.contains(R"("squall":1})");
}

void leave_out_superseded(runtime::World& world, const std::string& dir, std::string_view shutdown_marker,
                          StoredManifests& stored) {
  stored.has_superseded_partitions = has_other_broker_run(stored, shutdown_marker);
  if (stored.has_superseded_partitions) {
    stored.superseded.push_back(fmt::format("{}/{}", dir, directory_manifest_name));
    stored.directory.reset();
  }
  for (auto& [name, log] : stored.logs) {
    if (!log.manifest) continue;
    // Kafka uses the metadata log before it loads the partitions, so that log has its own signs.
    if (is_partition_log(name) ? !stored.has_superseded_partitions : log.has_marker || has_own_quorum_state(world, dir, name))
      continue;
    const auto path_of = [&](std::string_view file) { return fmt::format("{}/{}/{}", dir, directory_name(name), file); };
    // The markers go first, so that an interrupted start decides the same again.
    if (log.has_marker)
      stored.superseded.insert(stored.superseded.begin(), {path_of(last_use_marker_name), path_of(version_1_copy_name)});
    stored.superseded.insert(stored.superseded.end(), {path_of(log_manifest_copy_name), path_of(log_manifest_name)});
    const Offset start = log.manifest->local_start;
    log = {.superseded_start = is_partition_log(name) && start > Offset{0} ? std::optional{start} : std::nullopt};
  }
}

// The directory's manifest stops listing a removed log before another log gets its name.
runtime::Result<void> leave_out_misplaced(runtime::World& world, const std::string& dir, StoredManifests& stored) {
  for (const auto& [name, log] : stored.logs) {
    const DirectoryManifest::Entry* const listed = stored.entry_of(name);
    if (!is_partition_log(name) || (!log.manifest && (listed == nullptr || listed->generation == 0))) continue;
    LogManifest found;
    if (log.manifest) {
      found = {.topic_id = log.manifest->topic_id, .partition = log.manifest->partition};
    } else {
      const auto bytes = read_file(world, fmt::format("{}/{}/{}", dir, directory_name(name), partition_metadata_name));
      if (!bytes) return std::unexpected(bytes.error());
      found.topic_id = Uuid::parse(parse_partition_metadata(*bytes ? as_text(**bytes) : "").value_or("")).value_or(Uuid{});
    }
    if (!belongs_to(found, name, listed)) stored.misplaced[name] = {found.partition.value_or(name), found.topic_id};
  }
  std::erase_if(stored.logs, [&](const auto& log) { return stored.misplaced.contains(log.first); });
  return {};
}

}  // namespace

const DirectoryManifest::Entry* StoredManifests::entry_of(const TopicPartition& partition) const {
  if (!directory) return nullptr;
  const auto found = directory->logs.find(partition);
  return found == directory->logs.end() ? nullptr : &found->second;
}

runtime::Result<StoredManifests> read_manifests(runtime::World& world, const std::string& dir,
                                                std::span<const TopicPartition> logs, std::string_view shutdown_marker) {
  auto stored = read_directory_manifest(world, dir);
  if (!stored) return stored;
  if (const auto added = add_log_manifests(world, dir, logs, shutdown_marker, *stored); !added)
    return std::unexpected(added.error());
  return stored;
}

runtime::Result<StoredManifests> read_directory_manifest(runtime::World& world, const std::string& dir) {
  StoredManifests stored;
  const auto read = read_file(world, fmt::format("{}/{}", dir, directory_manifest_name));
  if (!read) return std::unexpected(read.error());
  if (const auto& bytes = *read) {
    stored.directory = parse_directory_manifest(as_text(*bytes));
    stored.is_directory_manifest_lost = !stored.directory;
  }
  const auto has_checkpoint = inspect_checkpoints(world, dir, stored);
  if (!has_checkpoint) return std::unexpected(has_checkpoint.error());
  stored.has_checkpoint = *has_checkpoint;
  return stored;
}

runtime::Result<void> add_log_manifests(runtime::World& world, const std::string& dir, std::span<const TopicPartition> logs,
                                        std::string_view shutdown_marker, StoredManifests& stored) {
  std::optional<runtime::IoError> error;
  for_each_log(world, logs.size(), [&](std::size_t index) {
    auto log = read_log_manifest(world, dir, logs[index], stored.entry_of(logs[index]));
    if (log) {
      stored.logs.emplace(logs[index], *std::move(log));
    } else {
      error = log.error();
    }
    return !error;
  });
  if (error) return std::unexpected(*error);
  // Without a checkpoint either, nothing lists the partitions that should be here.
  const auto has_flushed = [](const auto& log) {
    return is_partition_log(log.first) && (!log.second.manifest || log.second.manifest->flushed > Offset{0});
  };
  if (!stored.directory && !stored.has_checkpoint && std::ranges::any_of(stored.logs, has_flushed))
    stored.is_directory_manifest_lost = true;
  leave_out_superseded(world, dir, shutdown_marker, stored);
  return leave_out_misplaced(world, dir, stored);
}

std::string describe_owner(const LogOwner& owner) {
  return fmt::format("its files belong to {} of the topic with the id {}", directory_name(owner.partition),
                     owner.topic_id.to_string());
}

runtime::Result<void> resolve_swap(runtime::World& world, const std::string& log_path, LogManifest& manifest) {
  if (!manifest.swap) return {};
  const SegmentRecord output = *manifest.swap;
  const auto file = world.open(log_path + "/" + segment_file_name(output.base, log_suffix), runtime::OpenMode::read);
  const auto size = file ? (*file)->size() : std::unexpected(file.error());
  if (!size && size.error() != runtime::IoError::not_found) return std::unexpected(size.error());
  if (size && *size == output.size) {
    const auto hash = hash_batches(**file, 0, *size);
    if (!hash && hash.error().code == LogError::storage_error) return std::unexpected(hash.error().io);
    if (hash && *hash == output.checksums.hash) manifest.apply_swap();
  }
  manifest.swap.reset();
  return {};
}

}  // namespace squall::log
