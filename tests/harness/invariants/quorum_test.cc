#include "sim/features/quorum/nodes/quorum_monitor.h"
#include "tests/harness/invariants/fixture.h"

namespace squall::scenarios {
namespace {

class QuorumInvariants : public InvariantTest {
 protected:
  static constexpr LeaderEpoch epoch{4};

  static raft::ReplicaKey key(NodeId id) { return {id, Uuid{1, static_cast<std::uint64_t>(id.value())}}; }
  static raft::ElectionState vote_for(NodeId id) { return {.epoch = epoch, .voted = key(id)}; }
  static raft::VoteRequest request_of(NodeId id) { return {.epoch = epoch, .candidate = key(id), .last = prefix(3, 10)}; }

  raft::VoterSet voters{{{.key = key(one)}, {.key = key(two)}, {.key = key(three)}}};
  ElectionMonitor elections{checks};
  LeadershipMonitor leadership{checks, key(one), epoch, std::chrono::seconds{2}, at_ms(0)};
};

TEST_F(QuorumInvariants, VoteIsDurableBeforeItIsSent) {
  elections.voted(key(two), epoch, one, raft::ElectionState{.epoch = epoch});
  expect_violation("votes_valid", "before the vote was durable");
}

TEST_F(QuorumInvariants, OneVotePerEpoch) {
  elections.voted(key(two), epoch, one, vote_for(one));
  elections.voted(key(two), epoch, one, vote_for(one));
  expect_none();
  elections.voted(key(two), epoch, three, vote_for(three));
  expect_violation("votes_valid", "voted for nodes 1 and 3");
}

using QuorumInsideWaiver = QuorumInvariants;
using QuorumOutsideWaiver = QuorumInvariants;

TEST_F(QuorumInsideWaiver, voter_wiped) {
  elections.voted(key(two), epoch, one, vote_for(one));
  elections.wiped(two);
  elections.voted(key(two), epoch, three, vote_for(three));
  EXPECT_EQ(checks.counts(votes_valid_check).anomalies, 1U);
}

TEST_F(QuorumOutsideWaiver, voter_wiped) {
  elections.voted(key(two), epoch, one, vote_for(one));
  elections.voted(key(three), epoch, three, vote_for(three));
  elections.wiped(two);
  elections.voted(key(two), epoch, three, vote_for(three));
  expect_none();
  elections.voted(key(two), epoch, one, vote_for(one));
  expect_violation("votes_valid", "node 2 voted for nodes 3 and 1");
  elections.voted(key(three), epoch, one, vote_for(one));
  expect_violation("votes_valid", "node 3 voted for nodes 3 and 1");
}

TEST_F(QuorumInvariants, VoteNeedsAnUpToDateLog) {
  elections.granted(key(two), request_of(one), prefix(3, 10));
  expect_none();
  elections.granted(key(three), request_of(one), prefix(3, 11));
  expect_violation("votes_valid", "had acknowledged 11");
}

TEST_F(QuorumInvariants, OnlyARepeatedVoteMayGoToAShorterLog) {
  elections.granted(key(two), request_of(one), prefix(3, 11), vote_for(one));
  expect_none();
  elections.granted(key(three), request_of(one), prefix(3, 11), {.epoch = LeaderEpoch{3}, .voted = key(one)});
  expect_violation("votes_valid", "had acknowledged 11");
}

TEST_F(QuorumInvariants, CandidateNeedsAMajorityOfPreVotes) {
  elections.became_candidate(key(one), epoch, voters);
  expect_violation("votes_valid", "1 pre-votes of 3");
}

TEST_F(QuorumInvariants, VoteFromAnotherDirectoryDoesNotElect) {
  elections.granted({two, Uuid{9, 9}}, request_of(one), {});
  elections.elected(key(one), epoch, voters);
  expect_violation("quorum_leader_valid", "1 votes of 3");
}

TEST_F(QuorumInvariants, LeaderDoesNotResumeItsEpoch) {
  elections.granted(key(two), request_of(one), {});
  elections.elected(key(one), epoch, voters);
  elections.announced(one, epoch);
  expect_none();
  elections.elected(key(one), epoch, voters);
  expect_violation("quorum_leader_valid", "for the second time");
}

TEST_F(QuorumInvariants, CommitNeedsADurableMajority) {
  leadership.fetched(key(two), Offset{10}, at_ms(1));
  leadership.committed(prefix(4, 10), voters, true);
  expect_none();
  leadership.committed(prefix(4, 10), voters, false);
  expect_violation("quorum_commit_durable", "durable on 1 of 3");
}

TEST_F(QuorumInvariants, LeaderCommitsWhatAMajorityAcknowledged) {
  leadership.fetched(key(two), Offset{10}, at_ms(1));
  leadership.check_progress(voters, Offset{9}, Offset{9});
  expect_none();
  leadership.check_progress(voters, Offset{9}, Offset{10});
  expect_violation("quorum_commit_durable", "has not committed offset 9");
  leadership.committed(prefix(4, 10), voters, true);
  leadership.check_progress(voters, Offset{9}, Offset{10});
  expect_none();
}

TEST_F(QuorumInvariants, CommitNeedsARecordOfTheLeadersEpoch) {
  leadership.fetched(key(two), Offset{10}, at_ms(1));
  leadership.committed(prefix(3, 10), voters, true);
  expect_violation("quorum_commit_durable", "the last record is of epoch 3");
}

TEST_F(QuorumInvariants, LeaderWithoutAMajorityResigns) {
  leadership.fetched(key(two), no_offset, at_ms(1'000));
  leadership.fetched(key(NodeId{7}), no_offset, at_ms(3'000));
  leadership.still_leads(voters, at_ms(4'000));
  expect_none();
  leadership.still_leads(voters, at_ms(4'001));
  expect_violation("quorum_leader_valid", "no majority has fetched for 3000 ms");
}

TEST_F(QuorumInvariants, LeaderWithAMajorityDoesNotResign) {
  leadership.fetched(key(two), Offset{10}, at_ms(1'000));
  leadership.still_leads(voters, at_ms(1'000));
  // Neither an observer's fetch nor an invalid one is certain to restart the timer.
  leadership.fetched(key(NodeId{7}), Offset{10}, at_ms(2'000));
  leadership.fetched(key(three), no_offset, at_ms(2'000));
  leadership.still_leads(voters, at_ms(2'000));
  leadership.resigned_by_itself(at_ms(4'000));
  expect_none();
  leadership.resigned_by_itself(at_ms(3'999));
  expect_violation("quorum_leader_valid", "a majority fetched 2999 ms earlier");
}

TEST_F(QuorumInvariants, VotersChangeOnlyAfterTheEpochHasCommitted) {
  leadership.voters_changed(no_offset, at_ms(1));
  expect_violation("quorum_leader_valid", "changed the voters");
}

TEST_F(QuorumInvariants, SnapshotFetchExtendsTheDeadline) {
  leadership.fetched_snapshot(key(two), at_ms(1'000));
  leadership.still_leads(voters, at_ms(1'000));
  leadership.check_deadline(at_ms(4'000));
  expect_none();
  leadership.check_deadline(at_ms(3'999));
  expect_violation("quorum_leader_valid", "only 2999 ms after a majority fetched");
}

}  // namespace
}  // namespace squall::scenarios
