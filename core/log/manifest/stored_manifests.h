// Reads the manifests of a log directory, and decides which of them still describe its files. A start and `verify` share it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/log/manifest/manifest.h"
#include "core/runtime/world.h"

namespace squall::log {

struct StoredLogManifest {
  std::optional<LogManifest> manifest{};  // the newer of the two copies
  bool has_marker = false;                // see `last_use_marker_name`
  bool is_first_intact = false;
  bool is_copy_intact = false;
  std::optional<Offset> superseded_start{};  // the local log start in a manifest that no longer counts
};

// The files in a log's directory are those of this other log.
struct LogOwner {
  TopicPartition partition;
  Uuid topic_id;
};

struct StoredManifests {
  std::optional<DirectoryManifest> directory{};
  std::map<TopicPartition, StoredLogManifest> logs{};
  // The files from before a run of Kafka or of an older Squall, which the members above leave out.
  std::vector<std::string> superseded{};
  std::map<TopicPartition, LogOwner> misplaced{};  // `logs` leaves these out too
  bool has_superseded_partitions = false;
  bool has_checkpoint = false;
  bool has_foreign_checkpoint = false;      // see `is_foreign_checkpoint`
  bool is_directory_manifest_lost = false;  // it is corrupt, or missing although this release has written the checkpoints

  [[nodiscard]] const DirectoryManifest::Entry* entry_of(const TopicPartition& partition) const;
};

// `shutdown_marker` is the text of the clean-shutdown marker, or empty. Writes nothing. May wait.
[[nodiscard]] runtime::Result<StoredManifests> read_manifests(runtime::World& world, const std::string& dir,
                                                              std::span<const TopicPartition> logs,
                                                              std::string_view shutdown_marker);

// The two steps of `read_manifests`.
[[nodiscard]] runtime::Result<StoredManifests> read_directory_manifest(runtime::World& world, const std::string& dir);
[[nodiscard]] runtime::Result<void> add_log_manifests(runtime::World& world, const std::string& dir,
                                                      std::span<const TopicPartition> logs, std::string_view shutdown_marker,
                                                      StoredManifests& stored);

// For the operator: what is wrong with a misplaced log.
[[nodiscard]] std::string describe_owner(const LogOwner& owner);

// Applies the manifest's swap if the segment file is the cleaner's output, and drops it otherwise. May wait.
[[nodiscard]] runtime::Result<void> resolve_swap(runtime::World& world, const std::string& log_path, LogManifest& manifest);

}  // namespace squall::log
