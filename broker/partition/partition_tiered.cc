// A leader of a tiered partition: its start after the records in the object store, and its deletions.
#include <algorithm>
#include <utility>

#include "broker/partition/partition.h"
#include "broker/partition/partition_writing.h"
#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/protocol/record_batch_builder.h"

namespace squall::broker {
namespace {

// Only stable segments are uploaded, so these transactions have ended, and no coordinator writes their markers again.
std::expected<void, log::LogError> abort_transactions_without_marker(log::Log& log, LeaderEpoch epoch, std::int64_t now_ms) {
  const auto producers = log.producers().producers();  // NOLINT(performance-unnecessary-copy-initialization): appends change it
  protocol::RecordBatchBuilder builder;
  for (const auto& [id, producer] : producers) {
    if (producer.current_txn_first_offset == no_offset) continue;
    reached<"tiered: a transaction whose marker was lost is aborted">();
    builder.start({.transactional = true, .control = true, .producer_id = id, .producer_epoch = producer.producer_epoch});
    builder.append_end_transaction_marker(now_ms, false, std::max(producer.coordinator_epoch, 0));
    const auto appended = log.append(builder.finish(), epoch, log::AppendOrigin::coordinator);
    if (!appended) return std::unexpected(appended.error().code);
  }
  return log.flush();
}

}  // namespace

// A replica that has lost records leads only as the last ISR member, or in its first role after the loss was accepted.
// An empty log may belong to a restored topic.
// A mirror gets its records from its source again, at the same offsets.
bool Partition::may_lack_remote_records(const PartitionRegistration& next) const {
  if (next.leader != self_ || !log_->config().remote_storage || next.leader_epoch < seldom_->mirror_end.first_local_epoch)
    return false;
  if (awaits_store_ || log_->log_end_offset() == Offset{0} || next.recovery == RecoveryState::recovering) return true;
  if (core_.registration().replicas.empty()) return true;  // its first role
  const std::vector<NodeId>& in_sync = core_.registration().in_sync;
  const bool was_in_sync = core_.leader() != nullptr || (in_sync.size() > 1 && contains(in_sync, self_));
  return next.in_sync.size() == 1 && !was_in_sync;
}

void Partition::lead_with_own_log() {
  const Writing writing{*this};
  end_mirror();
  awaits_store_ = false;
  note_role();
  tick();
  notify();
}

std::expected<void, log::LogError> Partition::lead_after_remote(Offset log_start, Offset local_start,
                                                                std::vector<log::EpochStart> epochs,
                                                                ByteView producer_snapshot) {
  SQUALL_ASSERT((leads_ || awaits_store()) && writers_ == 0, "an idle leader continues from the store");
  SQUALL_ASSERT(local_start >= log_->log_end_offset(), "a leader's log end only rises");
  const Writing writing{*this};
  awaits_store_ = true;
  note_role();
  if (observer_ != nullptr) observer_->truncating(*this, local_start);
  auto done = log_->restart_after_remote(log_start, local_start, std::move(epochs), producer_snapshot);
  if (done && log_->latest_epoch() < leader_epoch()) done = log_->assign_epoch_start(leader_epoch(), local_start);
  if (done) done = abort_transactions_without_marker(*log_, leader_epoch(), to_ms(world_.wall_now()));
  if (!done) {
    fail();
    return done;
  }
  log_moved();
  lead_with_own_log();
  return {};
}

void Partition::note_deletion(Offset end, DeletionCause cause) {
  if (!online() || !log_->config().may_be_tiered) return;
  if (end <= seldom_->unrecorded_deletion.end && leader_epoch() == seldom_->unrecorded_deletion.epoch) return;
  seldom_.change().unrecorded_deletion = {.end = end, .epoch = leader_epoch(), .cause = cause};
}

void Partition::deletion_recorded(const RecordDeletion& deletion) {
  if (seldom_->unrecorded_deletion == deletion) seldom_.change().unrecorded_deletion = {};
  low_watermark_watchers_.notify();
}

}  // namespace squall::broker
