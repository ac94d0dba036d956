// The checks that compare each decision of a node with the real and durable state of the cluster.
// harness/invariants/ evaluates them; docs/internals/invariants.md lists the invariants of each.
#pragma once

#include <fmt/format.h>

#include <functional>
#include <optional>
#include <string_view>
#include <utility>

#include "base/types.h"
#include "harness/verdict/check_list.h"

namespace squall::scenarios {

class Invariant final : public Check {
 public:
  using Check::Check;

  void set_clock(std::function<Instant()> clock) { clock_ = std::move(clock); }

  void pass() { count(); }
  // Reports a violation unless `holds`, and returns `holds`. The message is formatted only for a violation.
  template <class... Arguments>
  bool require(bool holds, fmt::format_string<const Arguments&...> message, const Arguments&... arguments) {
    count();
    if (!holds) report(message, fmt::make_format_args(arguments...));
    return holds;
  }

 private:
  void report(fmt::string_view message, fmt::format_args arguments) {
    violated(clock_ ? clock_() : Instant{}, fmt::vformat(message, arguments));
  }

  std::function<Instant()> clock_;
};

struct InvariantChecks {
  explicit InvariantChecks(CheckList& list);
  void set_clock(const std::function<Instant()>& clock) const;

  Invariant* quorum_commit;
  Invariant* votes;
  Invariant* quorum_leader;
  Invariant* metadata_state;
  Invariant* controller_decisions;
  Invariant* partition_changes;
  Invariant* ids;
  Invariant* isr;
  Invariant* divergence;
  Invariant* durability;
  Invariant* stale_controller;
  Invariant* zab_commit;
  Invariant* producer_state;
  Invariant* server_messages;
  Invariant* compaction;
  Invariant* transactions;
  Invariant* tiered_copies;
  Invariant* tiered_deletes;
  Invariant* tiered_progress;
  Invariant* tiered_leaks;
};

struct CompactionTimes {
  std::int64_t min_lag_ms = 0;
  std::int64_t delete_retention_ms = 0;
};

struct ReplicaDamage {
  int faults = 0;              // that have corrupted or removed its files
  bool is_unrepaired = false;  // also if it may have copied corrupt batches from another replica

  [[nodiscard]] bool has_occurred() const { return faults > 0 || is_unrepaired; }
};

// The faults of a run that weaken the invariants.
struct InvariantScope {
  // Whether faults have destroyed the metadata. No invariant holds after that.
  std::function<bool()> suspended = [] { return false; };
  // Whether a fault corrupted any server's disk. The next two say where.
  std::function<bool()> disk_corrupted = [] { return false; };
  // The damage to a server's log with this directory name.
  std::function<ReplicaDamage(NodeId, std::string_view log)> replica_damage = [](NodeId, std::string_view) {
    return ReplicaDamage{};
  };
  // Whether any file of the server may be corrupt.
  std::function<bool(NodeId)> has_unlocated_damage = [](NodeId) { return false; };
  // Called when the checks stop because the committed metadata is no longer known.
  std::function<void()> lost_track = [] {};
  // Whether a fault wiped a controller's disk, or corrupted it undetectably. The quorum may then lose committed metadata.
  std::function<bool()> may_lose_metadata = [] { return false; };
  // Whether a metadata file of the server that has no checksum may be corrupt.
  std::function<bool(NodeId)> has_undetectable_metadata_damage = [](NodeId) { return false; };
  // Called when a server's damaged metadata log is intact again, and the server may vote.
  std::function<void(NodeId)> metadata_repaired = [](NodeId) {};
  // How often a server's disks were wiped. Each wipe cancels what that server had stored and promised.
  std::function<int(NodeId)> wipes = [](NodeId) { return 0; };
  // Whether a timer that was set at `start` and was due after `delay` must have run and synced by now: it is long overdue, and
  // no fault has been active since `start`.
  std::function<bool(Instant start, Duration delay)> is_overdue = [](Instant, Duration) { return false; };
  // The offset below which clients may have requested the deletion of a partition's records. Empty if that is not known, or if
  // an operator may change its retention.
  std::function<std::optional<Offset>(std::string_view topic, std::int32_t partition)> deletable_below =
      [](std::string_view, std::int32_t) { return std::nullopt; };
  // A topic's settings, as the scenario gives them. Empty for an admin client's own topic, or if an operator may change them.
  std::function<std::optional<CompactionTimes>(std::string_view topic)> compaction_times = [](std::string_view) {
    return std::nullopt;
  };
  // Whether the node with this index has not responded to a WriteTxnMarkers request that was sent before `time`. The target
  // sets it.
  std::function<bool(std::uint32_t node, Instant time)> has_pending_markers = [](std::uint32_t, Instant) { return false; };
  // Called when a delayed marker ends a later transaction of its producer, which first wrote to that partition at `opened`.
  std::function<void(std::int64_t producer_id, std::int16_t epoch, Instant opened)> marker_arrived_late =
      [](std::int64_t, std::int16_t, Instant) {};
  bool steps_clocks = false;  // a wall clock may jump, also when the heal corrects it
  bool migrates = false;      // from ZooKeeper mode to KRaft
};

}  // namespace squall::scenarios
