// Loads one log with what its directory's checkpoints and manifests say about it.
#pragma once

#include <optional>

#include "core/log/directory/checkpoint_text.h"
#include "core/log/directory/log_dir.h"
#include "core/log/manifest/stored_manifests.h"
#include "core/runtime/semaphore.h"

namespace squall::log {

struct Checkpoints {
  OffsetCheckpoint recovery_points, log_starts, high_watermarks;
};

[[nodiscard]] std::optional<Offset> entry_of(const OffsetCheckpoint& offsets, const TopicPartition& partition);

// If it fails, the directory is offline, and the log says so. May wait.
void load_stored_log(LogState& log, const Checkpoints& checkpoints, StoredManifests& manifests);

[[nodiscard]] Damage damage_of_absent_log(const LogDir& dir, const TopicPartition& partition, Offset flushed,
                                          const Checkpoints& checkpoints, const DirectoryManifest::Entry* entry);

// In the simulator, num.recovery.threads.per.data.dir limits the cores that loading uses.
void charge_opening(runtime::World& world, runtime::Semaphore& cores);

}  // namespace squall::log
