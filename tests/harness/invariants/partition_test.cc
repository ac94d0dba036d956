#include "sim/features/replication/nodes/partition_monitor.h"
#include "sim/targets/sim/observers/partition_facts.h"
#include "tests/harness/invariants/fixture.h"

namespace squall::scenarios {
namespace {

// Broker 1 leads epoch 0 with the ISR {1, 2, 3}, and has appended offset 0.
class PartitionInvariants : public InvariantTest {
 protected:
  PartitionInvariants() {
    state.replicas = {one, two, three};
    state.partition_epoch = -1;
    state.leader_epoch = no_epoch;
    commit(one, {one, two, three});
    monitor.leads(view(), Offset{0});
    monitor.leader_appended(one, LeaderEpoch{0}, batch(0, 0));
  }

  static BatchHeader batch(std::int64_t offset, std::int32_t epoch, std::uint32_t crc = 7) {
    return {Offset{offset}, Offset{offset + 1}, LeaderEpoch{epoch}, crc};
  }
  void commit(NodeId leader, raft::NodeList in_sync, bool unclean = false) {
    if (leader != state.leader) ++state.leader_epoch;
    ++state.partition_epoch;
    state.leader = leader;
    state.in_sync_replicas = std::move(in_sync);
    monitor.committed(state, unclean);
  }
  [[nodiscard]] LeaderView view(std::size_t min_in_sync = 1) const {
    return {state.leader,
            state.leader_epoch,
            state.partition_epoch,
            {state.in_sync_replicas.begin(), state.in_sync_replicas.end()},
            min_in_sync};
  }
  // Broker 3 leaves the ISR, and offset 0 is committed on the others.
  void commit_without_three() {
    commit(one, {one, two});
    monitor.follower_appended(two, batch(0, 0));
    monitor.high_watermark_advanced(view(), Offset{1});
    expect_none();
  }

  ReplicationRules rules;
  raft::PartitionImage state;
  BatchTree tree;
  PartitionMonitor monitor{checks, rules, "orders-0", tree};
};

TEST_F(PartitionInvariants, CountedFetchHasTheLeadersEpochs) {
  const LeaderEpoch epoch{0};
  monitor.fetch_counted(one, epoch, {two, 2, epoch, epoch, Offset{0}, Offset{1}});
  expect_none();
  monitor.fetch_counted(one, epoch, {two, 2, no_epoch, epoch, Offset{0}, Offset{1}});
  expect_violation("server_messages_valid", "for epoch -1");
  monitor.fetch_counted(one, epoch, {two, 2, epoch, no_epoch, Offset{0}, Offset{1}});
  expect_violation("logs_never_diverge", "after epoch -1");
}

TEST_F(PartitionInvariants, HighWatermarkNeedsEveryIsrMember) {
  monitor.follower_appended(two, batch(0, 0));
  monitor.high_watermark_advanced(view(), Offset{1});
  expect_violation("isr_has_committed", "broker 3 is in the ISR of orders-0");
}

TEST_F(PartitionInvariants, OnlyADamagedReplicaIsExemptUntilItIsLoadedAgain) {
  monitor.unobserved(three, Offset{0});
  monitor.high_watermark_advanced(view(), Offset{1});
  expect_violation("isr_has_committed", "broker 2 is in the ISR");
  monitor.follower_appended(two, batch(0, 0));
  monitor.loaded(three, {});
  monitor.high_watermark_advanced(view(), Offset{1});
  expect_violation("isr_has_committed", "broker 3 is in the ISR");
}

TEST_F(PartitionInvariants, FollowersOfADamagedLeaderAreStillChecked) {
  monitor.unobserved(one, Offset{0});
  monitor.unobserved_leader(view(), Offset{1});
  monitor.follower_appended(two, batch(0, 0));
  monitor.follows(two, LeaderEpoch{0}, Offset{1});
  expect_none();
  monitor.follower_appended(two, batch(5, 0));
  expect_violation("logs_never_diverge", "skipped the offsets");
}

TEST_F(PartitionInvariants, FollowersOfADamagedMirrorSkipOnlyWithinItsLog) {
  monitor.set_compacted();
  monitor.unobserved(one, Offset{0});
  monitor.unobserved_leader(view(), Offset{0});
  monitor.unobserved_mirror(Offset{6});
  monitor.follower_appended(two, batch(5, 0));
  expect_none();
  monitor.follower_appended(two, batch(7, 0));
  expect_violation("logs_never_diverge", "skipped the offsets");
}

TEST_F(PartitionInvariants, HighWatermarkNeedsEveryElrMember) {
  state.set(&raft::PartitionImage::Seldom::eligible_leader_replicas, {two});
  commit(one, {one});
  monitor.high_watermark_advanced(view(), Offset{1});
  expect_violation("isr_has_committed", "broker 2 is in the ELR");
}

TEST_F(PartitionInvariants, HighWatermarkNeedsMinIsr) {
  commit(one, {one});
  monitor.high_watermark_advanced(view(2), Offset{1});
  expect_violation("isr_has_committed", "min.insync.replicas is 2");
}

TEST_F(PartitionInvariants, LeaderMustNotActOnAnUncommittedIsr) {
  LeaderView early = view();
  early.in_sync = early.in_sync.first(2);
  monitor.leads(early, Offset{0});
  expect_violation("isr_has_committed", "with an ISR of 2");
}

TEST_F(PartitionInvariants, AcknowledgementNeedsEveryIsrMember) {
  monitor.follower_appended(two, batch(0, 0));
  monitor.acknowledging(view(), Offset{0}, LeaderEpoch{0}, Offset{1});
  expect_violation("isr_has_committed", "broker 3 is in the ISR");
  monitor.follower_appended(three, batch(0, 0));
  monitor.acknowledging(view(), Offset{0}, LeaderEpoch{0}, Offset{1});
  expect_none();
}

TEST_F(PartitionInvariants, AcknowledgementNeedsTheAppendedRecords) {
  monitor.truncated(one, {});
  monitor.acknowledging(view(), Offset{1}, LeaderEpoch{0}, Offset{1});
  expect_violation("isr_has_committed", "no longer has the records");
}

TEST_F(PartitionInvariants, JoiningReplicaNeedsAllCommittedRecords) {
  commit_without_three();
  commit(one, {one, two, three});
  expect_violation("isr_has_committed", "broker 3 joins the ISR");
}

TEST_F(PartitionInvariants, JoiningReplicaMayDivergeBelowTheLeadersLogStart) {
  commit(two, {two});
  monitor.leader_appended(two, LeaderEpoch{1}, batch(0, 1));
  monitor.high_watermark_advanced(view(), Offset{1});
  monitor.log_start_moved(two, Offset{1});
  commit(two, {one, two});  // broker 1 has offset 0 of epoch 0
  expect_none();
  commit(two, {one, two, three});  // broker 3 has an empty log
  expect_violation("isr_has_committed", "broker 3 joins the ISR");
}

TEST_F(PartitionInvariants, UncleanElectionPermitsLoss) {
  commit_without_three();
  commit(three, {three}, true);
  monitor.leads(view(), Offset{0});
  monitor.truncating(two, state.leader_epoch, Offset{0});
  expect_none();
}

TEST_F(PartitionInvariants, LastIsrMemberMayLoseDataWithoutElr) {
  commit_without_three();
  monitor.loaded(two, {});
  commit(two, {two});
  monitor.leads(view(), Offset{0});
  expect_none();
}

TEST_F(PartitionInvariants, LastIsrMemberMustNotLoseDataWithElr) {
  rules.excludes_unclean_restarts = true;
  commit_without_three();
  monitor.loaded(two, {});
  commit(two, {two});
  monitor.leads(view(), Offset{0});
  expect_violation("isr_has_committed", "broker 2 becomes the leader");
}

TEST_F(PartitionInvariants, IsrMemberMayLackLostRecordsOnlyUntilItRegisters) {
  rules.excludes_unclean_restarts = true;
  commit_without_three();
  monitor.loaded(two, {});
  monitor.loaded_before_registration(two);
  monitor.high_watermark_advanced(view(), monitor.log(one).end);
  expect_none();
  monitor.loaded(two, {});
  monitor.high_watermark_advanced(view(), monitor.log(one).end);
  expect_violation("isr_has_committed", "broker 2 is in the ISR");
}

TEST_F(PartitionInvariants, ReplicaThatLostDataMustNotLeadOthers) {
  commit_without_three();
  monitor.loaded(two, {});
  commit(two, {one, two});
  monitor.leads(view(), Offset{0});
  expect_violation("isr_has_committed", "broker 2 becomes the leader");
}

TEST_F(PartitionInvariants, FollowerMustNotRunAheadOfTheHighWatermark) {
  monitor.follows(two, LeaderEpoch{0}, Offset{1});
  expect_violation("isr_has_committed", "no leader has committed more than 0");
}

TEST_F(PartitionInvariants, ALeaderThatDroppedTransactionStatesKeepsItsHighWatermarkAsAFollower) {
  monitor.drops_states(Offset{27});
  monitor.follows(two, LeaderEpoch{0}, Offset{27});
  expect_none();
  monitor.follows(two, LeaderEpoch{0}, Offset{28});
  expect_violation("isr_has_committed", "no leader has committed more than 27");
}

TEST_F(PartitionInvariants, FollowerMustNotAppendToADivergedTail) {
  commit(two, {one, two});
  monitor.leader_appended(two, LeaderEpoch{1}, batch(0, 1));
  monitor.leader_appended(two, LeaderEpoch{1}, batch(1, 1));
  monitor.follower_appended(one, batch(1, 1));
  expect_violation("logs_never_diverge", "after a record of epoch 0");
}

TEST_F(PartitionInvariants, FollowerAppendsOnlyWhatTheLeaderWrote) {
  monitor.follower_appended(two, batch(0, 0, 8));
  expect_violation("logs_never_diverge", "did not write");
}

TEST_F(PartitionInvariants, FollowerMustNotTruncateWhatItsLeaderHas) {
  monitor.follower_appended(two, batch(0, 0));
  monitor.truncating(two, LeaderEpoch{0}, Offset{0});
  expect_violation("logs_never_diverge", "has the same record there");
}

TEST_F(PartitionInvariants, LeaderMustNotReuseAnOffsetInItsEpoch) {
  monitor.loaded(one, {});
  monitor.leader_appended(one, LeaderEpoch{0}, batch(0, 0, 8));
  expect_violation("logs_never_diverge", "twice in leader epoch 0");
}

TEST_F(PartitionInvariants, RecoveryKeepsFlushedRecords) {
  monitor.flushed(one, Offset{1});
  monitor.loaded(one, {});
  expect_violation("durability_claims_true", "recovered it only up to 0");
}

TEST_F(PartitionInvariants, RecoveryMayRemoveOnlyUncommittedRecordsOfADamagedFollower) {
  const auto lose_flushed_record = [this](const RepairFacts& replica) {
    monitor.flushed(one, kept_by_repair(replica, Offset{1}));
    monitor.loaded(one, {});
  };
  lose_flushed_record({.is_damaged = true});
  expect_none();
  for (const RepairFacts& replica : {RepairFacts{.is_damaged = true, .high_watermark = Offset{1}},
                                     RepairFacts{.is_leader = true, .is_damaged = true}, RepairFacts{}}) {
    lose_flushed_record(replica);
    expect_violation("durability_claims_true", "recovered it only up to 0");
  }
}

}  // namespace
}  // namespace squall::scenarios
