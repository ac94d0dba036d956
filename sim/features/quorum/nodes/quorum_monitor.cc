#include "sim/features/quorum/nodes/quorum_monitor.h"

#include <algorithm>

#include "sim/features/quorum/history/quorum_waivers.h"

namespace squall::scenarios {
namespace {

bool is_replica_of(const raft::Voter& voter, const raft::ReplicaKey& replica) {
  return voter.key.id == replica.id && (!voter.key.has_directory() || voter.key.directory == replica.directory);
}

template <class Agrees>
std::size_t count_voters(const raft::VoterSet& voters, Agrees agrees) {
  return static_cast<std::size_t>(std::ranges::count_if(voters.voters(), agrees));
}

std::size_t count_grants(const raft::VoterSet& voters, const raft::ReplicaKey& candidate,
                         const std::set<raft::ReplicaKey>& grants) {
  return count_voters(voters, [&](const raft::Voter& voter) {
    return is_replica_of(voter, candidate) ||
           std::ranges::any_of(grants, [&](const raft::ReplicaKey& one) { return is_replica_of(voter, one); });
  });
}

}  // namespace

// ---- elections ----

void ElectionMonitor::voted(const raft::ReplicaKey& voter, LeaderEpoch epoch, NodeId candidate,
                            const std::optional<raft::ElectionState>& stored) {
  // A durable later epoch, or a durable leader of this one, also rules out another vote.
  const bool durable = stored && (stored->epoch > epoch ||
                                  (stored->epoch == epoch && (stored->voted.id == candidate || stored->leader != no_node)));
  votes_.expect(durable, "vote_not_durable", {.server = voter.id},
                "node {} sent its vote for node {} in epoch {} before the vote was durable", voter.id, candidate, epoch);
  const std::pair vote{candidate, wipes_[voter.id]};
  const auto [first, wipes] = std::exchange(cast_.try_emplace({epoch, voter}, vote).first->second, vote);
  votes_.expect(first == candidate, wipes < vote.second ? "before_wipe" : "double_vote", {.server = voter.id},
                "node {} voted for nodes {} and {} in epoch {}", voter.id, first, candidate, epoch);
}

void ElectionMonitor::granted(const raft::ReplicaKey& voter, const raft::VoteRequest& request, LogPrefix acknowledged,
                              const raft::ElectionState& previous) {
  const bool is_repeated = !request.pre_vote && previous.epoch == request.epoch && previous.voted.id == request.candidate.id;
  votes_.expect(is_repeated || request.last >= acknowledged, "stale_candidate", {.server = voter.id},
                "node {} granted a {} to node {}, whose log ends at {} in epoch {}, but had acknowledged {} in epoch {}",
                voter.id, std::string_view{request.pre_vote ? "pre-vote" : "vote"}, request.candidate.id, request.last.offset,
                request.last.epoch, acknowledged.offset, acknowledged.epoch);
  (request.pre_vote ? pre_votes_ : grants_)[{request.epoch, request.candidate.id}].insert(voter);
}

void ElectionMonitor::became_candidate(const raft::ReplicaKey& node, LeaderEpoch epoch, const raft::VoterSet& voters) {
  const std::size_t grants = count_grants(voters, node, pre_votes_[{epoch - 1, node.id}]);
  votes_.expect(2 * grants > voters.size(), "few_pre_votes", {.server = node.id},
                "node {} became a candidate in epoch {} with {} pre-votes of {} voters", node.id, epoch, grants, voters.size());
}

void ElectionMonitor::elected(const raft::ReplicaKey& node, LeaderEpoch epoch, const raft::VoterSet& voters) {
  const std::size_t grants = count_grants(voters, node, grants_[{epoch, node.id}]);
  quorum_leader_.expect(2 * grants > voters.size(), "few_votes", {.server = node.id},
                        "node {} leads the quorum in epoch {} with {} votes of {} voters", node.id, epoch, grants,
                        voters.size());
  const auto term = announced_.find({epoch, node.id});
  const bool is_new = term == announced_.end();
  quorum_leader_.expect(is_new, !is_new && term->second < wipes_[node.id] ? "before_wipe" : "second_term", {.server = node.id},
                        "node {} leads the quorum in epoch {} for the second time", node.id, epoch);
}

void ElectionMonitor::wiped(NodeId node) {
  ++wipes_[node];
  recovering_.insert(node);
  checks_.waivers().open(voter_wiped_waiver, {.server = node},
                         {checks_.now(), fmt::format("node {} started after a wipe", node)});
}

void ElectionMonitor::caught_up(NodeId node) {
  if (recovering_.erase(node) > 0) checks_.waivers().close(voter_wiped_waiver, {.server = node}, checks_.now());
}

// ---- a leader's term ----

void LeadershipMonitor::fetched(const raft::ReplicaKey& replica, Offset acknowledged, Instant now) {
  auto follower = std::ranges::find(followers_, replica, &Follower::key);
  if (follower == followers_.end()) follower = followers_.insert(follower, {.key = replica});
  follower->acknowledged = std::max(follower->acknowledged, acknowledged);
  follower->last_fetch = now;
  // Without directory ids, the leader keeps one position for each node id.
  for (Follower& one : followers_) {
    if (one.key.id != replica.id) continue;
    one.position = no_offset;
    one.counts_for_majority = false;
  }
  follower->position = acknowledged;
  follower->counts_for_majority = acknowledged != no_offset;
}

void LeadershipMonitor::fetched_snapshot(const raft::ReplicaKey& replica, Instant now) {
  fetched(replica, no_offset, now);
  std::ranges::find(followers_, replica, &Follower::key)->counts_for_majority = true;
}

void LeadershipMonitor::forget_positions() {
  for (Follower& follower : followers_) {
    follower.position = no_offset;
    follower.counts_for_majority = false;
  }
}

void LeadershipMonitor::check_progress(const raft::VoterSet& voters, Offset epoch_start, Offset flushed_end) const {
  const Offset committed = std::max(high_watermark_, epoch_start);
  const std::size_t ahead = count_voters(voters, [&](const raft::Voter& voter) {
    if (is_replica_of(voter, leader_)) return flushed_end > committed;
    return std::ranges::any_of(followers_,
                               [&](const Follower& one) { return is_replica_of(voter, one.key) && one.position > committed; });
  });
  quorum_commit_.expect(2 * ahead <= voters.size(), "commit_stalled", {.server = leader_.id},
                        "node {} has not committed offset {} in epoch {}, although {} of {} voters have acknowledged it",
                        leader_.id, committed, epoch_, ahead, voters.size());
}

void LeadershipMonitor::committed(LogPrefix prefix, const raft::VoterSet& voters, bool leader_has_it) {
  high_watermark_ = prefix.offset;
  quorum_commit_.expect(prefix.epoch == epoch_, "old_epoch_commit", {.server = leader_.id},
                        "node {} committed the metadata up to {} in epoch {}, but the last record is of epoch {}", leader_.id,
                        prefix.offset, epoch_, prefix.epoch);
  const std::size_t copies = count_voters(voters, [&](const raft::Voter& voter) {
    if (is_replica_of(voter, leader_)) return leader_has_it;
    return std::ranges::any_of(
        followers_, [&](const Follower& one) { return is_replica_of(voter, one.key) && one.acknowledged >= prefix.offset; });
  });
  quorum_commit_.expect(2 * copies > voters.size(), "minority_commit", {.server = leader_.id},
                        "node {} committed the metadata up to {} in epoch {}, but it is durable on {} of {} voters", leader_.id,
                        prefix.offset, epoch_, copies, voters.size());
}

void LeadershipMonitor::voters_changed(Offset previous, Instant now) {
  since_ = now;
  quorum_leader_.expect(
      high_watermark_ != no_offset && previous < high_watermark_, "early_voter_change", {.server = leader_.id},
      "node {} changed the voters in epoch {} before it had committed its epoch and the last change", leader_.id, epoch_);
}

// Kafka restarts the timer when a majority has fetched since the last restart. If that takes several followers, the first of
// them may have fetched one period before the restart. A leader that was paused may also handle a fetch before its timer.
void LeadershipMonitor::still_leads(const raft::VoterSet& voters, Instant now) {
  const std::size_t needed = voters.size() / 2 + (voters.is_voter(leader_) ? 0 : 1);
  if (needed > 1 && now - last_step_ > check_quorum_timeout_) since_ = now;
  last_step_ = now;
  if (needed == 0) last_majority_ = now;
  note_majority(voters, needed);
  const Duration limit = check_quorum_timeout_ * (needed > 1 ? 3 : 1);
  const auto recent = std::ranges::count_if(
      followers_, [&](const Follower& one) { return voters.find(one.key.id) != nullptr && now - one.last_fetch <= limit; });
  quorum_leader_.expect(now - since_ <= limit || static_cast<std::size_t>(recent) >= needed, "check_quorum",
                        {.server = leader_.id},
                        "node {} still leads the quorum in epoch {}, although no majority has fetched for {} ms", leader_.id,
                        epoch_, to_ms(limit));
}

void LeadershipMonitor::note_majority(const raft::VoterSet& voters, std::size_t needed) {
  for (const Follower& oldest : followers_) {
    if (oldest.last_fetch <= last_majority_ || voters.find(oldest.key.id) == nullptr) continue;
    const std::size_t since = count_voters(voters, [&](const raft::Voter& voter) {
      return voter.key.id != leader_.id && std::ranges::any_of(followers_, [&](const Follower& one) {
               return is_replica_of(voter, one.key) && one.counts_for_majority && one.last_fetch >= oldest.last_fetch;
             });
    });
    if (since > 0 && since >= needed) last_majority_ = oldest.last_fetch;
  }
}

void LeadershipMonitor::check_deadline(Instant deadline) const {
  if (quorum_leader_.try_pass(deadline - last_majority_ >= check_quorum_timeout_)) return;
  quorum_leader_.expect(deadline - last_majority_ >= check_quorum_timeout_, "early_deadline", {.server = leader_.id},
                        "node {} would resign in epoch {} only {} ms after a majority fetched", leader_.id, epoch_,
                        to_ms(deadline - last_majority_));
}

void LeadershipMonitor::resigned_by_itself(Instant now) const {
  quorum_leader_.expect(now - last_majority_ >= check_quorum_timeout_, "resigned", {.server = leader_.id},
                        "node {} resigned in epoch {} without a reason: a majority fetched {} ms earlier", leader_.id, epoch_,
                        to_ms(now - last_majority_));
}

}  // namespace squall::scenarios
