#include "broker/link/mirror/core/copy_proof.h"

#include <algorithm>
#include <cstdlib>

#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/protocol/record_batch.h"

namespace squall::broker {

using protocol::CopyState;
using protocol::SyncPoint;

FetchedRange fetched_range(ByteView batches, Offset from, Offset until) {
  FetchedRange range{.from = from, .end = from};
  protocol::BatchCursor cursor{batches};
  for (protocol::RecordBatchView batch; cursor.next(batch);) {
    if (batch.next_offset() <= range.end) continue;
    if (batch.base_offset() < until) range.records += batch.record_count();
    range.end = batch.next_offset();
  }
  return range;
}

std::int64_t sync_point_interval_ms(std::int64_t retention_ms) { return std::max<std::int64_t>(retention_ms / 8, 5000); }

// Only the leader that counted an unverified copy can verify it.
CopyProof::CopyProof(const protocol::MirrorNotes& stored, bool may_predate_notes)
    : state_{stored.copy == CopyState::unverified ? CopyState::stale : stored.copy},
      sync_{stored.sync},
      unproven_before_{stored.unproven_before},
      is_adopted_{may_predate_notes && stored.copy == CopyState::proven && stored.sync.offset == no_offset} {}

// Half of the retention is the margin for clock differences and for the length of a cleaner's pass.
bool CopyProof::covers(LeaderEpoch source_epoch, std::int64_t now_ms, std::int64_t source_retention_ms) const {
  if (sync_.offset == no_offset || (sync_.source_epoch != no_epoch && sync_.source_epoch != source_epoch)) return false;
  return std::abs(now_ms - sync_.since_ms) < std::min(sync_.retention_ms, source_retention_ms) / 2;
}

void CopyProof::reach_target() {
  SQUALL_ASSERT(target_ && state_ != CopyState::stale, "only a copy that continues reaches a sync point");
  SQUALL_ASSERT(state_ != CopyState::unverified || (recount_ && recount_->records == doubted_.records),
                "an unverified copy is proven only by a matching recount");
  sync_ = target_.value_or(SyncPoint{});
  state_ = CopyState::proven;
  is_adopted_ = false;
  target_.reset();
  copied_.reset();
  recount_.reset();
}

void CopyProof::log_ends_at(Offset end) {
  if (end < sync_.offset) sync_ = {};
  if (copied_ && copied_->end != end) {
    if (appending_.from == copied_->end && appending_.end == end) {
      copied_->end = end;
      copied_->records += appending_.records;
    } else {
      copied_.reset();
    }
  }
  if (!target_ || end < target_->offset || state_ == CopyState::stale) return;
  if (state_ != CopyState::unverified) return reach_target();
  if (!recount_) recount_ = FetchedRange{.from = doubted_.from, .end = doubted_.from};
}

void CopyProof::fetched(const FetchedRange& range, bool is_log_empty, Offset high_watermark, LeaderEpoch source_epoch,
                        const FetchEvidence& evidence) {
  SQUALL_ASSERT(!recount_, "the log does not grow while it is counted again");
  if (state_ == CopyState::stale) return;
  const auto point = [&](Offset offset, Offset source_end, LeaderEpoch epoch) {
    return SyncPoint{.offset = offset,
                     .source_end = source_end,
                     .since_ms = evidence.sent_ms,
                     .retention_ms = evidence.own_retention_ms,
                     .source_epoch = epoch};
  };
  const bool has_new_hole = range.has_holes() || (evidence.ends_in_hole && high_watermark > sync_.source_end);
  if (is_log_empty) {
    // A delete horizon starts only when the cleaner removes the records that the tombstone or marker applies to.
    sync_ = point(range.from, range.from, source_epoch);
    copied_ = FetchedRange{.from = range.from, .end = range.from};
    target_.reset();
    if (state_ == CopyState::unverified) state_ = CopyState::copying;
    is_adopted_ = false;
  } else if (has_new_hole && evidence.source_retention_ms && !is_adopted_ &&
             !covers(source_epoch, evidence.received_ms, *evidence.source_retention_ms)) {
    if (!copied_) {
      reached<"mirror: the source may have removed a tombstone that the mirror needs">();
      state_ = CopyState::stale;
      return;
    }
    state_ = CopyState::unverified;
    doubted_ = *copied_;
  } else if (has_new_hole && evidence.source_retention_ms && sync_.source_epoch == no_epoch) {
    // An adopted log has no proof. A sync point is one only if the source's retention was never lower in between.
    unproven_before_ = std::max(unproven_before_, evidence.ends_in_hole ? high_watermark : range.end);
  }
  appending_ = range;
  // Whatever follows the high watermark was committed, and can be cleaned, only after the request was sent.
  if (evidence.ends_in_hole) {
    target_ = point(range.from, high_watermark, no_epoch);
  } else if (!target_ || range.end >= high_watermark) {
    target_ = point(high_watermark, high_watermark, no_epoch);
  }
  log_ends_at(range.from);
}

std::optional<Offset> CopyProof::recount_at() const { return recount_ ? std::optional{recount_->end} : std::nullopt; }

// A cleaner only removes records, and removes a tombstone or marker after the records that it applies to. If the source still
// has all that were copied, the copy has missed none that matters.
void CopyProof::recounted(ByteView batches, bool ends_in_hole) {
  if (!recount_) return;
  SQUALL_ASSERT(state_ == CopyState::unverified && target_, "only an unverified copy with a target is recounted");
  const FetchedRange range = fetched_range(batches, recount_->end, doubted_.end);
  recount_->end = range.end;
  recount_->records += range.records;
  if (range.end < doubted_.end && !ends_in_hole) return;
  if (recount_->records != doubted_.records) return fail_recount();
  reached<"mirror: a second count verifies a slow copy">();
  reach_target();
}

void CopyProof::fail_recount() {
  recount_.reset();
  state_ = CopyState::stale;
}

}  // namespace squall::broker
