// The election and commit invariants of the KRaft quorum (KIP-595, KIP-853, KIP-996), from the messages that nodes really sent.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "raft/quorum/messages.h"
#include "sim/features/quorum/nodes/quorum_invariants.h"
#include "sim/model/logs/log_shape.h"

namespace squall::scenarios {

// The votes of all nodes, across restarts.
class ElectionMonitor {
 public:
  explicit ElectionMonitor(CheckList& checks) : checks_{checks} {}

  // `voter` sends a vote for `candidate`; a candidate's request is its vote for itself. `stored` is its durable quorum state.
  void voted(const raft::ReplicaKey& voter, LeaderEpoch epoch, NodeId candidate,
             const std::optional<raft::ElectionState>& stored);
  // `voter` grants `request`. Before the request arrived, it had acknowledged `acknowledged` to a leader.
  // `previous` is its state at that time. As in Kafka, it repeats a vote even if its log has become durable further since.
  void granted(const raft::ReplicaKey& voter, const raft::VoteRequest& request, LogPrefix acknowledged,
               const raft::ElectionState& previous = {});
  // `node` has raised its epoch to `epoch` to run for election.
  void became_candidate(const raft::ReplicaKey& node, LeaderEpoch epoch, const raft::VoterSet& voters);
  void elected(const raft::ReplicaKey& node, LeaderEpoch epoch, const raft::VoterSet& voters);
  // Another node may have seen `node` lead `epoch`.
  void announced(NodeId node, LeaderEpoch epoch) { announced_[{epoch, node}] = wipes_[node]; }
  // `node` has lost its quorum state, so it may vote and lead again in an old epoch.
  void wiped(NodeId node);
  // It has everything again that it had acknowledged.
  void caught_up(NodeId node);
  [[nodiscard]] bool has_wiped_voter() const { return !recovering_.empty(); }

 private:
  using Grants = std::map<std::pair<LeaderEpoch, NodeId>, std::set<raft::ReplicaKey>>;  // by epoch and candidate

  CheckList& checks_;
  Check votes_{checks_, votes_valid_check};
  Check quorum_leader_{checks_, quorum_leader_valid_check};
  std::map<std::pair<LeaderEpoch, raft::ReplicaKey>, std::pair<NodeId, int>> cast_;  // the candidate, and the voter's wipes
  Grants grants_;
  Grants pre_votes_;
  std::map<std::pair<LeaderEpoch, NodeId>, int> announced_;  // with the leader's wipes
  std::map<NodeId, int> wipes_;
  std::set<NodeId> recovering_;
};

// One term of one leader. Times are on the leader's own clock.
class LeadershipMonitor {
 public:
  LeadershipMonitor(CheckList& checks, raft::ReplicaKey leader, LeaderEpoch epoch, Duration fetch_timeout, Instant now)
      : checks_{checks},
        leader_{leader},
        epoch_{epoch},
        check_quorum_timeout_{fetch_timeout * 3 / 2},
        since_{now},
        last_step_{now},
        last_majority_{now} {}

  [[nodiscard]] LeaderEpoch epoch() const { return epoch_; }
  // `replica` fetched in this epoch. It acknowledged the leader's log below `acknowledged`, or `no_offset`.
  void fetched(const raft::ReplicaKey& replica, Offset acknowledged, Instant now);
  void fetched_snapshot(const raft::ReplicaKey& replica, Instant now);
  // The high watermark has moved to the end of `prefix`. `leader_has_it` says whether that is durable on the leader's disk.
  void committed(LogPrefix prefix, const raft::VoterSet& voters, bool leader_has_it);
  // The leader has handled a valid Fetch. Its epoch starts at `epoch_start`, and its own log is flushed up to `flushed_end`.
  void check_progress(const raft::VoterSet& voters, Offset epoch_start, Offset flushed_end) const;
  // Any property of a voter has changed, so the leader may have forgotten the positions of replicas.
  void forget_positions();
  // The leader has appended a change of the voters. `previous` is the offset of the change before, or `no_offset`.
  void voters_changed(Offset previous, Instant now);
  // The node is still the leader after a step.
  void still_leads(const raft::VoterSet& voters, Instant now);
  // The leader has resigned, although nothing requested that and no removal of it is committed.
  void resigned_by_itself(Instant now) const;
  // The leader will resign at `deadline`, unless a majority fetches again.
  void check_deadline(Instant deadline) const;

 private:
  struct Follower {
    raft::ReplicaKey key;
    Offset acknowledged = no_offset;
    Offset position = no_offset;  // of its last fetch, which may have been overtaken
    Instant last_fetch{};
    bool counts_for_majority = false;  // that fetch was valid, and followed the last change of the voters
  };

  void note_majority(const raft::VoterSet& voters, std::size_t needed);

  CheckList& checks_;
  Check quorum_commit_{checks_, quorum_commit_durable_check};
  Check quorum_leader_{checks_, quorum_leader_valid_check};
  raft::ReplicaKey leader_;
  LeaderEpoch epoch_;
  Duration check_quorum_timeout_;
  Instant since_;  // the election, or the last event that may restart the check-quorum timer
  Instant last_step_;
  Instant last_majority_;  // the check-quorum timer was restarted at this time or later
  Offset high_watermark_ = no_offset;
  std::vector<Follower> followers_;
};

}  // namespace squall::scenarios
