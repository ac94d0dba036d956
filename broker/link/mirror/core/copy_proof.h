// Proves that a mirror partition has seen every tombstone and transaction marker that its records need. The source's cleaner
// removes both after delete.retention.ms, and does not wait for mirrors (docs/internals/mirroring.md). Pure.
//
// Invariant: the log grows past an offset that the source has cleaned only with a recent sync point, or while the state is
//            `unverified`, or below `unproven_before`.
#pragma once

#include <cstdint>
#include <optional>

#include "core/base/bytes.h"
#include "core/base/types.h"
#include "core/protocol/mirror_notes.h"

namespace squall::broker {

// The whole batches of a response to a fetch at `from`.
struct FetchedRange {
  Offset from = no_offset;
  Offset end = no_offset;
  std::int64_t records = 0;  // markers included

  [[nodiscard]] bool is_empty() const { return end == from; }
  [[nodiscard]] bool has_holes() const { return records < end - from; }
};

// Reads only headers. Counts the records of the batches that start below `until`.
[[nodiscard]] FetchedRange fetched_range(ByteView batches, Offset from, Offset until = Offset{INT64_MAX});

// The circumstances of a successful fetch. Times are those of this broker's wall clock.
struct FetchEvidence {
  std::int64_t sent_ms = 0;
  std::int64_t received_ms = 0;
  std::int64_t own_retention_ms = 0;  // the mirror's delete.retention.ms
  // The source's delete.retention.ms, read after a response with holes. Nothing if neither topic is compacted.
  std::optional<std::int64_t> source_retention_ms{};
  bool ends_in_hole = false;    // the source has no batch between the fetch offset and its high watermark
  bool is_uncompacted = false;  // the response has holes, and neither topic is compacted
};

// How often a leader stores its sync point.
[[nodiscard]] std::int64_t sync_point_interval_ms(std::int64_t retention_ms);

class CopyProof {
 public:
  CopyProof() = default;
  // A new leader starts from the stored notes. `may_predate_notes`: a release without sync points may have created the mirror.
  explicit CopyProof(const protocol::MirrorNotes& stored, bool may_predate_notes = false);

  // Call it whenever the log may have changed, and is not being written.
  void log_ends_at(Offset end);
  // The response to a fetch at the log end. Its batches must not be appended if the state is now `stale`, or before the
  // state `unverified` is stored.
  void fetched(const FetchedRange& range, bool is_log_empty, Offset high_watermark, LeaderEpoch source_epoch,
               const FetchEvidence& evidence);

  // While the copy is counted again at the source: the offset to fetch.
  [[nodiscard]] std::optional<Offset> recount_at() const;
  void recounted(ByteView batches, bool ends_in_hole);
  // The source has deleted the offset to fetch.
  void fail_recount();

  [[nodiscard]] protocol::CopyState state() const { return state_; }
  [[nodiscard]] const protocol::SyncPoint& sync() const { return sync_; }
  [[nodiscard]] Offset unproven_before() const { return unproven_before_; }

 private:
  [[nodiscard]] bool covers(LeaderEpoch source_epoch, std::int64_t now_ms, std::int64_t source_retention_ms) const;
  void reach_target();

  protocol::CopyState state_ = protocol::CopyState::proven;
  protocol::SyncPoint sync_;
  Offset unproven_before_{0};
  bool is_adopted_ = false;                    // the log is from an older release, and has had no sync point yet
  std::optional<protocol::SyncPoint> target_;  // becomes `sync_` when the log reaches it
  std::optional<FetchedRange> copied_;         // during a first copy by this leader: all that it has appended
  FetchedRange appending_;                     // the last response; its append may fail
  FetchedRange doubted_;                       // while `unverified`: what was copied before the last unproven hole
  std::optional<FetchedRange> recount_;        // what the source still has of `doubted_`, so far
};

}  // namespace squall::broker
