#include "core/log/manifest/stored_manifests.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/log/directory/for_each_log.h"
#include "core/log/files.h"
#include "core/log/segment/batch_scanner.h"

namespace squall::log {
namespace {

runtime::Result<StoredLogManifest> read_log_manifest(runtime::World& world, const std::string& log_path) {
  const auto first = read_file(world, fmt::format("{}/{}", log_path, log_manifest_name));
  if (!first) return std::unexpected(first.error());
  const auto second = read_file(world, fmt::format("{}/{}", log_path, log_manifest_copy_name));
  if (!second) return std::unexpected(second.error());
  const auto parse = [](const std::optional<ByteBuffer>& bytes) { return parse_log_manifest(bytes ? as_text(*bytes) : ""); };
  StoredLogManifest stored{.manifest = parse(*first), .has_copy = second->has_value()};
  stored.is_first_intact = stored.manifest.has_value();
  stored.is_copy_intact = stored.is_first_intact && *first == *second;
  if (stored.is_copy_intact) return stored;
  auto copy = parse(*second);
  if (!copy || (stored.manifest && stored.manifest->generation >= copy->generation)) return stored;
  return StoredLogManifest{.manifest = std::move(copy), .has_copy = true, .is_copy_intact = true};
}

// Another program replaces the shutdown marker, and loads all partitions. One missing copy among others is just a lost file.
bool has_other_broker_run(const StoredManifests& stored, std::optional<std::int64_t> shutdown_epoch) {
  const std::optional<std::int64_t> own_epoch = stored.directory ? stored.directory->shutdown_epoch : std::nullopt;
  if (shutdown_epoch >= 0 && own_epoch == shutdown_epoch) return false;
  int copies = 0;
  int missing_copies = 0;
  for (const auto& [name, log] : stored.logs) {
    if (is_partition_log(name) && (log.has_copy || log.manifest)) ++(log.has_copy ? copies : missing_copies);
  }
  return missing_copies > 1 || (copies == 0 && (missing_copies == 1 || (shutdown_epoch >= 0 && shutdown_epoch > own_epoch)));
}

}  // namespace

const DirectoryManifest::Entry* StoredManifests::entry_of(const TopicPartition& partition) const {
  if (!directory) return nullptr;
  const auto found = directory->logs.find(partition);
  return found == directory->logs.end() ? nullptr : &found->second;
}

runtime::Result<StoredManifests> read_manifests(runtime::World& world, const std::string& dir,
                                                std::span<const TopicPartition> logs,
                                                std::optional<std::int64_t> shutdown_epoch) {
  StoredManifests stored;
  const std::string path = fmt::format("{}/{}", dir, directory_manifest_name);
  const auto read = read_file(world, path);
  if (!read) return std::unexpected(read.error());
  if (const auto& bytes = *read) {
    stored.directory = parse_directory_manifest(as_text(*bytes));
    stored.is_directory_manifest_corrupt = !stored.directory;
  }
  std::optional<runtime::IoError> error;
  for_each_log(world, logs.size(), [&](std::size_t index) {
    auto log = read_log_manifest(world, dir + "/" + directory_name(logs[index]));
    if (log) {
      stored.logs.emplace(logs[index], *std::move(log));
    } else {
      error = log.error();
    }
    return !error;
  });
  if (error) return std::unexpected(*error);
  const bool are_partitions_superseded = has_other_broker_run(stored, shutdown_epoch);
  if (are_partitions_superseded) {
    stored.superseded.push_back(path);
    stored.directory.reset();
  }
  for (auto& [name, log] : stored.logs) {
    // Kafka uses the metadata log before it loads the partitions.
    if (!log.manifest || (is_partition_log(name) ? !are_partitions_superseded : log.has_copy)) continue;
    // The copies go first, so that an interrupted start decides the same again.
    if (log.has_copy)
      stored.superseded.insert(stored.superseded.begin(),
                               fmt::format("{}/{}/{}", dir, directory_name(name), log_manifest_copy_name));
    stored.superseded.push_back(fmt::format("{}/{}/{}", dir, directory_name(name), log_manifest_name));
    const Offset start = log.manifest->local_start;
    log = {.superseded_start = is_partition_log(name) && start > Offset{0} ? std::optional{start} : std::nullopt};
  }
  return stored;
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
