// The committed metadata of a KRaft cluster, replayed from the leader's disk at the moment of each commit.
// It is the reference for the images and snapshots of all nodes, and it checks each committed change.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/quorum/voter_set.h"
#include "sim/features/quorum/nodes/log_comparison_monitor.h"
#include "sim/features/quorum/nodes/partition_change_rules.h"
#include "sim/features/quorum/nodes/quorum_invariants.h"
#include "sim/model/logs/log_shape.h"

namespace squall::scenarios {

// The last voter set in a control batch; null if it has none.
[[nodiscard]] raft::VoterSetPtr voters_in(ByteView batch);
// Whether both sets have the same members. A voter without a directory id matches any directory.
[[nodiscard]] bool same_voters(const raft::VoterSet& left, const raft::VoterSet& right);

class CommittedMetadata {
 public:
  // `unclean` outlives this object.
  CommittedMetadata(CheckList& checks, UncleanElections& unclean, PartitionListener listener);

  [[nodiscard]] const LogShape& log() const { return log_; }
  [[nodiscard]] const raft::MetadataImage& image() const { return *images_.back(); }
  // The voters after the records below `end`; null if those have none.
  [[nodiscard]] raft::VoterSetPtr voters_at(Offset end) const;
  // Whether ELR has been enabled ever since the first partition existed.
  [[nodiscard]] bool always_had_elr() const { return always_had_elr_; }
  [[nodiscard]] bool has_unregistered_broker() const { return has_unregistered_broker_; }
  [[nodiscard]] LogComparisonMonitor& comparisons() { return comparisons_; }

  // The next batch of the log is committed. False if it cannot be replayed.
  bool commit(ByteView batch);
  bool commit(const BatchHeader& header, std::span<const protocol::MetadataRecord> records);

  // `node` holds `image` as the state below `end`. `what` names it, as in "the image".
  void compare(std::string_view node, std::string_view what, raft::MetadataImage image, Offset end) const;
  // `node` has written the snapshot `id`, with these bytes.
  void compare_snapshot(std::string_view node, LogPrefix id, ByteView bytes) const;

  std::function<void(std::string_view topic)> on_topic_deleted = [](std::string_view) {};

 private:
  void note_voters(Offset base, raft::VoterSetPtr voters);
  void note_configuration(std::span<const protocol::MetadataRecord> records);
  void check_brokers(const raft::MetadataImage& before, const raft::MetadataImage& after, bool is_whole_decision);
  void check_partition(raft::PartitionKey key, const raft::MetadataImage& before, const raft::MetadataImage& after);

  CheckList& checks_;
  Check metadata_state_{checks_, metadata_state_committed_check};
  Check quorum_leader_{checks_, quorum_leader_valid_check};
  Check ids_{checks_, ids_unique_check};
  Check partition_changes_{checks_, partition_changes_valid_check};
  UncleanElections& unclean_;
  PartitionListener listener_;
  LogShape log_;
  std::deque<std::shared_ptr<const raft::MetadataImage>> images_;          // after each of the last batches; never empty
  std::vector<std::pair<Offset, raft::VoterSetPtr>> voters_;               // by the base offset of their batch
  mutable std::set<std::pair<Offset, std::uint64_t>> compared_snapshots_;  // their ends and digests
  std::int64_t broker_epoch_max_ = -1;
  bool always_had_elr_ = true;
  bool has_unregistered_broker_ = false;
  LogComparisonMonitor comparisons_{checks_};
};

}  // namespace squall::scenarios
