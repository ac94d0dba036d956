#include "broker/partition/damaged_replica.h"

#include <gtest/gtest.h>

#include "broker/partition/core/repair_state.h"
#include "core/log/damage/damage.h"
#include "core/log/damage/repair.h"
#include "tests/log/log_fixture.h"

namespace squall::broker {
namespace {

using DamagedReplicaTest = log::LogFixture;

TEST_F(DamagedReplicaTest, HighWatermarkOfANewLeaderCompletesNoRepair) {
  with_log([&](log::Log& log) {
    ASSERT_TRUE(append(log, {.records = 5}, log::AppendOrigin::client, 1).has_value());
    log::list_damage(log, {.kind = log::DamageKind::end_missing, .from = Offset{0}, .to = Offset{9}});
    note_repair_progress(log, LeaderEpoch{2}, Offset{3});
    log::limit_missing_end(log, Offset{7});
    EXPECT_TRUE(awaits_repair(log));
    ASSERT_TRUE(append(log, {}, log::AppendOrigin::client, 2).has_value());
    note_repair_progress(log, LeaderEpoch{2}, Offset{3});
    EXPECT_FALSE(awaits_repair(log));
  });
}

TEST_F(DamagedReplicaTest, CatchingUpDoesNotRepairACorruptBatch) {
  with_log([&](log::Log& log) {
    ASSERT_TRUE(append(log, {.records = 5}).has_value());
    log::list_damage(log, {.kind = log::DamageKind::corrupt_batch, .from = Offset{0}, .to = Offset{5}});
    note_repair_progress(log, LeaderEpoch{0}, Offset{5});
    EXPECT_TRUE(awaits_repair(log));
  });
}

RepairDecision after(RepairState& state, const DamagedReplica& replica, CopyOutcome outcome) {
  state.step_ended(replica.leader_epoch, state.decide(replica).step, outcome);
  return state.decide(replica);
}

TEST(RepairState, LeaderWithoutAGoodCopyStaysOfflineUntilTheLossIsAccepted) {
  const DamagedReplica replica{.has_damaged_segments = true, .has_leader = true, .leads = true, .has_other_in_sync = true};
  RepairState state;
  EXPECT_EQ(after(state, replica, CopyOutcome::postponed), RepairDecision{.step = RepairStep::copy});
  for (const CopyOutcome outcome : {CopyOutcome::no_copy, CopyOutcome::no_copy, CopyOutcome::postponed}) {
    EXPECT_EQ(after(state, replica, outcome), (RepairDecision{.step = RepairStep::copy_offline, .is_offline = true}));
  }
  state.loss_accepted();
  EXPECT_EQ(state.decide(replica).step, RepairStep::accept_loss);
}

TEST(RepairState, UncleanElectionGivesUpRecordsOnlyAfterACopyFailed) {
  const DamagedReplica replica{.lacks_end = true, .has_leader = true, .leads = true, .allows_unclean_election = true};
  RepairState state;
  EXPECT_EQ(state.decide(replica).step, RepairStep::copy_offline);
  EXPECT_EQ(after(state, replica, CopyOutcome::postponed).step, RepairStep::accept_loss);
}

TEST(RepairState, LogIsReplacedOnlyIfAnotherIsIntactAndItCannotBeElected) {
  DamagedReplica replica{
      .has_damaged_segments = true, .has_leader = true, .has_other_in_sync = true, .is_electable = true, .can_withdraw = true};
  RepairState state;
  EXPECT_EQ(after(state, replica, CopyOutcome::no_copy), RepairDecision{.step = RepairStep::copy});
  EXPECT_EQ(after(state, replica, CopyOutcome::peer_differs), (RepairDecision{.step = RepairStep::copy, .withdraws = true}));
  replica.is_electable = false;
  EXPECT_EQ(state.decide(replica).step, RepairStep::replace);
}

TEST(RepairState, LogIsDeletedForRoomOnlyWhileEnoughOthersAreInSync) {
  DamagedReplica replica{.has_damaged_segments = true, .has_leader = true, .has_other_in_sync = true};
  RepairState state;
  EXPECT_EQ(after(state, replica, CopyOutcome::room_for_one), RepairDecision{.step = RepairStep::copy});
  replica.has_enough_in_sync = true;
  EXPECT_EQ(state.decide(replica), (RepairDecision{.step = RepairStep::replace, .deletes_log = true}));
  EXPECT_EQ(after(state, replica, CopyOutcome::no_room), RepairDecision{.step = RepairStep::copy});
}

TEST(RepairState, LeaderWithoutRoomKeepsServingAndGivesUpNothing) {
  const DamagedReplica replica{
      .has_damaged_segments = true, .has_leader = true, .leads = true, .allows_unclean_election = true};
  RepairState state;
  EXPECT_EQ(after(state, replica, CopyOutcome::no_room), RepairDecision{.step = RepairStep::copy});
}

// In ZooKeeper mode, a leader can add a replica to the ISR just as its log is replaced.
TEST(RepairState, ReplacedLogThatIsElectedCopiesItsRecordsBeforeItLeads) {
  RepairState state;
  EXPECT_EQ(
      state.decide({.lacks_end = true, .has_leader = true, .leads = true, .has_other_in_sync = true, .is_electable = true}),
      (RepairDecision{.step = RepairStep::copy_offline, .is_offline = true}));
}

}  // namespace
}  // namespace squall::broker
