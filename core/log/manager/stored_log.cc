#include "core/log/manager/stored_log.h"

#include <algorithm>
#include <string>
#include <utility>

#include "core/log/files.h"
#include "core/log/partition/log_state.h"
#include "core/log/recovery/recovery.h"
#include "core/runtime/cost.h"
#include "core/runtime/events.h"

namespace squall::log {

using runtime::EventName;

namespace {

// The id in `partition.metadata`; zero if there is none that can be read.
std::expected<Uuid, LogError> read_topic_id(LogState& log) {
  const auto bytes = read_file(log.world, log.path + "/" + std::string{partition_metadata_name});
  if (!bytes) return std::unexpected(log.failed(bytes.error(), partition_metadata_name).error());
  if (!*bytes) return Uuid{};
  const auto text = parse_partition_metadata(as_text(**bytes));
  const auto id = text ? Uuid::parse(*text) : std::nullopt;
  if (id) return *id;
  log.world.emit(EventName::checkpoint_ignored, {{"partition", log.name()}, {"file", partition_metadata_name}});
  return Uuid{};
}

}  // namespace

std::optional<Offset> entry_of(const OffsetCheckpoint& offsets, const TopicPartition& partition) {
  const auto found = offsets.find(partition);
  return found == offsets.end() ? std::nullopt : std::optional{found->second};
}

Damage damage_of_absent_log(const LogDir& dir, const TopicPartition& partition, Offset flushed, const Checkpoints& checkpoints,
                            const DirectoryManifest::Entry* entry) {
  const Offset start = entry != nullptr ? entry->start : entry_of(checkpoints.log_starts, partition).value_or(Offset{0});
  return {.kind = DamageKind::directory_missing,
          .from = std::min(start, flushed),
          .to = known_end(flushed, entry_of(checkpoints.high_watermarks, partition)),
          .last_epoch = entry != nullptr ? entry->last_epoch : no_epoch,
          .may_end_later = !dir.was_clean};
}

void load_stored_log(LogState& log, const Checkpoints& checkpoints, StoredManifests& manifests) {
  const auto id = read_topic_id(log);
  if (!id) return;
  StoredLogManifest& stored = manifests.logs.at(log.partition);
  LoadInput input{.clean = log.dir->was_clean,
                  .recovery_point = entry_of(checkpoints.recovery_points, log.partition),
                  .log_start = entry_of(checkpoints.log_starts, log.partition),
                  .high_watermark = entry_of(checkpoints.high_watermarks, log.partition),
                  .manifest = std::move(stored.manifest),
                  .superseded_start = stored.superseded_start,
                  .has_both_manifests = stored.is_first_intact && stored.is_copy_intact && stored.has_marker};
  const DirectoryManifest::Entry* const listed = manifests.entry_of(log.partition);
  input.is_new = manifests.directory && !input.manifest && (listed == nullptr || listed->generation == 0);
  // The first commit migrates a manifest of version 1, which does not name its partition.
  if (input.manifest && !input.manifest->partition) input.has_both_manifests = false;
  log.topic_id = input.manifest && !input.manifest->topic_id.is_zero() ? input.manifest->topic_id : *id;
  if (log.topic_id != *id && !log.write_topic_id(log.topic_id)) return;
  const DirectoryManifest::Entry* const entry = manifests.entry_of(log.partition);
  if (entry != nullptr && (entry->topic_id == log.topic_id || log.topic_id.is_zero())) input.listed = *entry;
  const std::int64_t listed_generation = input.listed ? input.listed->generation : 0;
  if (!stored.is_first_intact && (input.manifest || listed_generation > 0)) {
    log.world.emit(EventName::checkpoint_ignored, {{"partition", log.name()}, {"file", log_manifest_name}});
  }
  const auto report = load_log(log, input);
  if (!report) return;
  note_load_damage(log, input, *report);
  if (log.quarantined) return;
  log.dir->compare_offsets(log,
                           std::max(entry_of(checkpoints.recovery_points, log.partition),
                                    input.listed.transform([](const auto& listed) { return listed.flushed; })),
                           entry_of(checkpoints.log_starts, log.partition),
                           entry_of(checkpoints.high_watermarks, log.partition));
}

void charge_opening(runtime::World& world, runtime::Semaphore& cores) {
  cores.acquire();
  const runtime::SemaphoreUnits core{cores, 1};
  world.charge(runtime::Cost::opened_log, 1);
}

}  // namespace squall::log
