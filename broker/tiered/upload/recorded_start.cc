#include "broker/tiered/upload/recorded_start.h"

#include <algorithm>
#include <array>
#include <optional>

#include "broker/partition/topic_lookup.h"
#include "core/base/reached.h"
#include "core/log/damage/damage.h"
#include "core/log/partition/log_start.h"

namespace squall::broker {
namespace {

// It goes through the partition, so that a change of role waits for it. A new leader's high watermark may still be below the
// offset.
std::expected<void, std::string> move_log_start(const Leadership& leader, Offset offset) {
  if (!leader.is_current()) return {};
  Partition& partition = *leader.partition;
  const Offset start = std::min(offset, partition.high_watermark());
  std::expected<void, protocol::ErrorCode> moved;
  if (!partition.is_mirror()) {
    moved = partition.delete_records_before(start);
  } else if (const auto advanced = partition.advance_mirror_start(start); !advanced) {
    moved = std::unexpected(error_code_of(advanced.error()));
  }
  if (moved || !leader.is_current()) return {};
  return std::unexpected(fmt::format("cannot move the log start offset to {}: {}", offset, to_string(moved.error())));
}

// The records that this replica loses with its topic's remote storage, unless it has recorded that already.
std::optional<RecordDeletion> unrecorded_release(const TieredContext& context, const Partition& partition) {
  const log::Log& log = partition.log();
  if (log.config().remote_storage) return std::nullopt;
  const RemotePartitionId id = remote_id_of(log);
  const Offset end = log.local_log_start_offset();
  const bool lacks_records = log.log_start_offset() < end;
  if ((!lacks_records && !context.metadata.has_records_of(id)) || !context.is_disabled(log)) return std::nullopt;
  if (log::damage_of(log)) return std::nullopt;  // its offsets are not trusted
  const LeaderEpoch epoch = lacks_records ? log.epoch_at(end - 1) : no_epoch;
  const RecordDeletion release{.end = lacks_records ? end : Offset{0},
                               .epoch = epoch == no_epoch ? partition.leader_epoch() : epoch,
                               .cause = DeletionCause::tiering_disabled};
  const RemotePartition* const remote = context.metadata.find(id);
  if (remote == nullptr) return release;
  const bool is_recorded = remote->is_released_by(context.config.node_id) && release.end <= remote->deleted_end(release.epoch);
  if (is_recorded || context.control.image()->end_offset < remote->fence()) return std::nullopt;
  return release;
}

std::optional<Offset> unapplied_start(const TieredContext& context, const Partition& partition) {
  const log::Log& log = partition.log();
  const RemotePartition* const remote = partition.leads() ? context.metadata.find(remote_id_of(log)) : nullptr;
  if (remote == nullptr || remote->deleted_end(no_epoch) <= log.log_start_offset()) return std::nullopt;
  const Offset start = std::min(remote->recorded_start(lineage_of(log)), log.high_watermark());
  return start > log.log_start_offset() ? std::optional{start} : std::nullopt;
}

TieredStep publish_deletion(TieredContext& context, const RemotePartitionId& id, const RecordDeletion& deletion) {
  if (context.control.image()->find(id.topic_id) == nullptr) return std::unexpected("the topic is not published");
  const RemoteLogStart start{.deletion = deletion, .metadata_offset = context.control.image()->end_offset};
  if (auto ready = context.metadata.find(id) == nullptr ? context.metadata.prepare(id) : TieredStep{}; !ready) return ready;
  return context.metadata.publish(id, std::array<RemoteChange, 1>{start});
}

}  // namespace

bool needs_log_start_sync(const TieredContext& context, const Partition& partition) {
  return partition.has_unrecorded_deletion() || unrecorded_release(context, partition) || unapplied_start(context, partition);
}

TieredStep sync_log_start(TieredContext& context, const PartitionRef& partition) {
  if (!partition->online()) return {};
  const RemotePartitionId id = remote_id_of(partition->log());
  if (const auto release = unrecorded_release(context, *partition)) {
    reached<"tiered: a topic's remote storage is disabled">();
    if (auto published = publish_deletion(context, id, *release); !published) return published;
  }
  if (partition->has_unrecorded_deletion()) {
    const RecordDeletion deletion = partition->unrecorded_deletion();
    const RemotePartition* const remote = context.metadata.find(id);
    if (remote == nullptr || remote->deleted_end(deletion.epoch) < deletion.end) {
      if (auto published = publish_deletion(context, id, deletion); !published) return published;
    }
    partition->deletion_recorded(deletion);
  }
  const auto start = partition->online() ? unapplied_start(context, *partition) : std::nullopt;
  if (!start) return {};
  reached<"tiered: a new leader skips offsets that its predecessor deleted">();
  return move_log_start({.partition = partition, .epoch = partition->leader_epoch()}, *start);
}

// Retention may be raised while the move waits for the log. The next round then decides again.
TieredStep expire_records(TieredContext& context, const Leadership& leader, Offset offset) {
  log::Log& log = leader.log();
  const log::LogConfigRef config = log.shared_config();
  const auto is_due = [&] { return leader.is_current() && log.shared_config() == config; };
  const auto moved = log::advance_log_start_if(log, std::min(offset, leader.partition->high_watermark()), is_due);
  if (!leader.is_current()) return {};
  if (!moved)
    return std::unexpected(fmt::format("cannot move the log start offset to {}: {}", offset, to_string(moved.error())));
  leader.partition->note_deletion(std::min(offset, log.log_start_offset()), DeletionCause::retention);
  // Reports the new start to the partition.
  if (auto reported = move_log_start(leader, log.log_start_offset()); !reported) return reported;
  return sync_log_start(context, leader.partition);
}

}  // namespace squall::broker
