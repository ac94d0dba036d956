// Decides what a cleaning pass keeps of each batch. See docs/internals/compaction.md for the rules.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "core/log/cleaner/batch_rewrite.h"
#include "core/log/cleaner/offset_map.h"
#include "core/log/producers/producer_state.h"
#include "core/log/segment/indexes.h"

namespace squall::log {

class AbortedTransactions {
 public:
  // In the order of their markers.
  void add(std::span<const TransactionIndex::Entry> entries);
  // The aborted transaction that the data batch or marker belongs to; null if there is none.
  [[nodiscard]] const TransactionIndex::Entry* find(const protocol::RecordBatchView& batch) const;

 private:
  std::map<ProducerId, std::vector<TransactionIndex::Entry>> by_producer_;
};

// The limits that the other replicas set on removing expired tombstones and markers.
struct RemovalLimits {
  Offset passed_end{0};                 // they stay from this offset on
  std::int64_t marker_horizon_ms = -1;  // a marker with a later delete horizon stays too,
  Offset marker_release_end{0};         // at least until all replicas have passed this offset
};

// Expired tombstones and markers that stay because of those limits.
struct HeldRecords {
  std::int64_t count = 0;
  Offset until{0};  // the offset that all replicas must pass
};

// The producers as they were when the log ended at `end`.
struct ProducersAt {
  std::map<ProducerId, ProducerEntry> entries;
  Offset end;

  // Whether no truncation above the high watermark can change the entry. The offset of a marker is not known.
  [[nodiscard]] bool is_committed(const ProducerEntry& producer, Offset high_watermark) const {
    return producer.batches().empty() ? end <= high_watermark : producer.last_offset() < high_watermark;
  }
};

struct FilterInput {
  const OffsetMap& map;
  Offset mapped_end;  // records from here on are not in the map, and stay
  const AbortedTransactions& aborted;
  const ProducersAt& producers;
  Offset high_watermark;
  RemovalLimits limits;
  std::int64_t now_ms = 0;  // wall clock
  std::int64_t delete_retention_ms = 0;
};

struct FilteredBatch {
  ByteView bytes;  // empty: the batch is removed; valid until the next call
  bool is_changed = false;
  std::int64_t records_removed = 0;
  std::size_t decompressed_bytes = 0;
  std::size_t compressed_bytes = 0;                      // before compression
  const TransactionIndex::Entry* index_entry = nullptr;  // for the transaction index of the new segment
};

class BatchFilter {
 public:
  // With a `world`, `filter` runs the byte work as jobs and may wait.
  explicit BatchFilter(const FilterInput& input, runtime::World* world = nullptr) : input_{input}, rewriter_{world} {}

  // Keeps the producer's next marker, because a producer snapshot lists its transaction as open.
  void keep_next_marker(ProducerId producer) { open_in_snapshot_.insert(producer); }
  // Takes every batch from the log's first segment on, in order. Returns nothing if the records cannot be read.
  // With `keeps_offsets`, at least an empty batch stays.
  [[nodiscard]] std::optional<FilteredBatch> filter(const protocol::RecordBatchView& batch, bool keeps_offsets);

  [[nodiscard]] const HeldRecords& held() const { return held_; }
  // The offset after the last expired tombstone or marker that was removed since the previous call; 0 if there is none.
  [[nodiscard]] Offset take_removed_end() { return std::exchange(removed_end_, Offset{0}); }

 private:
  struct Kept {
    KeptRecords records{};
    bool needs_horizon = false;
  };

  [[nodiscard]] std::optional<Kept> filter_data(const protocol::RecordBatchView& batch, FilteredBatch& result);
  [[nodiscard]] std::optional<Kept> filter_marker(const protocol::RecordBatchView& batch, FilteredBatch& result);
  [[nodiscard]] bool is_past_horizon(const protocol::RecordBatchView& batch) const;
  [[nodiscard]] bool holds_producer_state(const protocol::RecordBatchView& batch) const;
  // Decides on an expired tombstone or marker.
  [[nodiscard]] bool remove_or_hold(const protocol::RecordBatchView& batch, Offset offset);

  FilterInput input_;
  BatchRewriter rewriter_;
  std::set<ProducerId> with_data_;  // producers with a transactional batch since their last marker
  std::set<ProducerId> open_in_snapshot_;
  LeaderEpoch last_epoch_ = no_epoch;
  HeldRecords held_;
  Offset removed_end_{0};
};

}  // namespace squall::log
