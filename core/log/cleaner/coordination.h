// Keeps tombstones and markers until every replica has compacted past them (docs/internals/compaction.md).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "core/log/cleaner/batch_filter.h"
#include "core/log/cleaner/history.h"
#include "core/log/log.h"
#include "core/runtime/mutex.h"

namespace squall::log {

// One replica's report to another.
struct CompactionStatus {
  Offset passed_end{0};       // the tombstones and markers below it have taken effect here
  Offset compacted_end{0};    // the history explains the gaps below it
  Offset removed_end{0};      // see CompactionHistory
  std::int64_t removals = 0;  // the swaps of this process that removed a tombstone or marker
  bool operator==(const CompactionStatus&) const = default;
};

// Identifies a period in which one leader has removed no tombstone or marker.
struct CopySource {
  LeaderEpoch epoch = no_epoch;
  std::int64_t removals = 0;
  bool operator==(const CopySource&) const = default;
};

// The memory of a compacted log. Only `history` survives a restart.
struct CompactionState {
  explicit CompactionState(runtime::World& world) : storing{world} {}

  runtime::Mutex storing;
  std::optional<CompactionHistory> history;  // empty until it is read
  std::int64_t removals = 0;

  // ---- the other replicas ----
  std::function<void()> poll_peers;  // starts to refresh `peers`, without waiting; empty until the replicas are known
  std::map<NodeId, Offset> peers;    // their `passed_end`; 0 until they report it
  std::optional<HeldRecords> held;   // by the last pass; unknown after a restart
  Offset requested_end{0};           // a peer holds records until this replica has cleaned up to here
  // Markers that had expired at `pending_ms` may go once all replicas have passed `pending_end`, and those that had at
  // `settled_ms` may go now.
  Offset pending_end{0};
  std::int64_t pending_ms = -1;
  std::int64_t settled_ms = -1;

  // ---- as a follower (core/log/cleaner/copy_check.h) ----
  CopySource source;
  bool is_first_copy = false;  // the log was empty in this process, and has not caught up yet

  // ---- for consumers (core/log/cleaner/consumer_read.h) ----
  struct DenseRange {
    std::weak_ptr<runtime::File> file;
    std::uint64_t truncations = 0;
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
  };
  std::vector<DenseRange> dense_ranges;  // no empty batch begins in them; at most one for each segment
};

// Creates the state at the first call. None of these functions waits, except where noted.
[[nodiscard]] CompactionState& compaction_of(LogState& log);
// Null if the log has never needed one.
[[nodiscard]] const CompactionState* find_compaction(const Log& log);
// Whether the topic is compacted, or this replica was cleaned when it still was.
[[nodiscard]] bool has_compaction(const Log& log);

// `peers` are all other assigned replicas, in the ISR or not.
void set_compaction_peers(Log& log, std::span<const NodeId> peers, std::function<void()> poll);
// The offset that this replica and all its peers have passed. It is unlimited without peers.
[[nodiscard]] Offset passed_by_all(LogState& log);
// The limits for a pass that starts now.
[[nodiscard]] RemovalLimits next_removal_limits(LogState& log, std::int64_t now_ms);
// Responds to a peer that holds records until this replica has passed `requested_end`. May wait.
[[nodiscard]] runtime::Result<CompactionStatus> report_compaction(Log& log, Offset requested_end);
// Whether such a request is still open.
[[nodiscard]] bool is_cleaning_requested(const LogState& log);
// Whether all replicas have passed the records that the last pass held.
[[nodiscard]] bool has_released_records(LogState& log);

}  // namespace squall::log
