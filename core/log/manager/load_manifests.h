// The first step of opening a log directory: reads its manifests, and removes what they must not be compared with.
#pragma once

#include <expected>
#include <span>

#include "core/base/random.h"
#include "core/log/directory/log_dir.h"
#include "core/log/manifest/stored_manifests.h"

namespace squall::log {

// The first step of `load_manifests`. An error takes the directory offline. May wait.
[[nodiscard]] std::expected<StoredManifests, LogError> load_directory_manifest(LogDir& dir);

// Deletes the superseded manifests, and renames the misplaced logs to strays. An error fails the directory. May wait.
[[nodiscard]] std::expected<StoredManifests, LogError> load_manifests(LogDir& dir, StoredManifests stored,
                                                                      std::span<const TopicPartition> logs, Random& ids);

}  // namespace squall::log
