// What the atlas still demands after a fault, with replicas elsewhere and without.
#include "sim/model/atlas.h"

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "sim/features/groups/history/group_checks.h"
#include "sim/model/atlas_waivers.h"
#include "tests/harness/fake_view.h"

namespace squall::scenarios {
namespace {

using std::chrono::seconds;

Instant at_second(int second) { return Instant{seconds{second}}; }

Plan cluster_plan(const std::string& config = "", const std::string& of_brokers = "") {
  const auto scenario = parse_scenario("title = \"t\"\n[cluster]\nbrokers = 4\ncontrollers = 3\n" + of_brokers +
                                           "[[topic]]\nname = \"orders\"\nreplication = 3\n" + config,
                                       "x.toml", "x");
  EXPECT_TRUE(scenario.has_value()) << scenario.error().to_string();
  return make_plan(*scenario, 1);
}

TEST(PlanTest, OnlyATopicWithARetentionMayLoseItsBeginning) {
  EXPECT_TRUE(cluster_plan("config = { \"retention.bytes\" = 4096 }\n").has_retention("orders"));
  EXPECT_TRUE(cluster_plan("", "config = { \"log.retention.hours\" = 1 }\n").has_retention("orders"));
  EXPECT_FALSE(cluster_plan("config = { \"retention.ms\" = -1 }\n").has_retention("orders"));
  const std::string others = "config = { \"log.retention.check.interval.ms\" = 500, \"offsets.retention.minutes\" = 1 }\n";
  EXPECT_FALSE(cluster_plan("", others).has_retention("orders"));
}

struct AtlasTest : testing::Test {
  explicit AtlasTest(const std::string& config = "", const std::string& of_brokers = "")
      : plan{cluster_plan(config, of_brokers)} {
    atlas.look_through(view);
    id = histories.partition_id("orders", 0);
    PartitionHistory& partition = histories.partition(id);
    for (std::int64_t offset = 0; offset < 10; ++offset) {
      partition.note(offset, 0, partition.next_sequence(0), Slot::acknowledged);
    }
    partition.note_acknowledged_until(at_second(1), 10);
  }
  // Whether the records acknowledged so far are still demanded.
  bool demanded() { return histories.partition(id).end() == 10; }
  bool excused(int second) { return histories.partition(id).excused(at_second(second), 20); }
  void cut(std::int32_t broker, int second) { atlas.struck(Harm::unsynced, NodeId{broker}, at_second(second)); }
  void back(std::int32_t broker, int second) { atlas.recovered(NodeId{broker}, at_second(second)); }

  Plan plan;
  CheckList checks;
  History histories;
  FakeView view;
  Atlas atlas{plan, histories, checks};
  PartitionId id = 0;
};

TEST_F(AtlasTest, DemandsEverythingWhileOneCleanReplicaIsInSync) {
  cut(1, 2);
  cut(2, 2);
  EXPECT_TRUE(demanded());
  EXPECT_FALSE(excused(3));
}

struct ReturnedReplicaAtlasTest : AtlasTest {
  // Broker 1 leads epoch 1 and loses power. A view of `epoch` lists it in the ISR, and later it is elected uncleanly.
  void elect_after_view_of(std::int32_t epoch) {
    histories.partition(id).note_leader(at_second(1), 1);
    cut(1, 2);
    back(1, 3);
    view.view->leader = NodeId{3};
    view.view->leader_epoch = LeaderEpoch{epoch};
    atlas.look(at_second(4));
    atlas.leads(id, NodeId{1}, at_second(5), true);
  }
};

TEST_F(ReturnedReplicaAtlasTest, AnOutdatedViewDoesNotShowThatItCaughtUp) {
  elect_after_view_of(0);
  EXPECT_FALSE(demanded());
}

TEST_F(ReturnedReplicaAtlasTest, ACurrentViewShowsThatItCaughtUp) {
  elect_after_view_of(2);
  EXPECT_TRUE(demanded());
}

TEST_F(AtlasTest, ExcusesWhatWasNotFlushedOnceTheLastCleanReplicaLosesPower) {
  cut(1, 2);
  cut(2, 2);
  cut(3, 2);
  EXPECT_FALSE(demanded());
  EXPECT_TRUE(excused(3));
  back(2, 4);
  EXPECT_FALSE(excused(5)) << "what the first to return has is what counts";
}

TEST_F(AtlasTest, TheLastOneInSyncIsTheOnlyOneThatCounts) {
  view.view->in_sync = {NodeId{1}};
  cut(1, 2);
  EXPECT_FALSE(demanded());
}

TEST_F(AtlasTest, AReplicaThatReturnedCountsOnceItHasCaughtUp) {
  cut(2, 2);
  cut(3, 2);
  back(2, 3);
  back(3, 3);
  cut(1, 10);
  EXPECT_TRUE(demanded()) << "both are in sync again";
}

TEST_F(AtlasTest, AReplicaThatHasJustReturnedMayBeInSyncOnlyByOldNews) {
  cut(2, 2);
  cut(3, 2);
  back(2, 3);
  cut(1, 4);
  EXPECT_FALSE(demanded());
}

TEST_F(AtlasTest, AServerWithoutAReplicaCostsNothing) {
  view.view->in_sync = {NodeId{1}};
  cut(4, 2);
  cut(101, 2);
  EXPECT_TRUE(demanded());
}

TEST_F(AtlasTest, ACrashCostsNothing) {
  for (const std::int32_t broker : {1, 2, 3}) atlas.struck(Harm::none, NodeId{broker}, at_second(2));
  EXPECT_TRUE(demanded());
}

TEST_F(AtlasTest, AWipedReplicaCostsNothingWhileAnotherIsClean) {
  atlas.struck(Harm::stored, NodeId{1}, at_second(2));
  EXPECT_TRUE(demanded());
  back(1, 3);
  atlas.struck(Harm::stored, NodeId{2}, at_second(4));
  atlas.struck(Harm::stored, NodeId{3}, at_second(4));
  EXPECT_FALSE(demanded());
}

TEST_F(AtlasTest, DamageOfAReplicaIsExcusedForGood) {
  atlas.damaged(NodeId{1});
  EXPECT_FALSE(demanded());
  back(1, 3);
  EXPECT_TRUE(excused(4));
}

struct CorruptAtlasTest : AtlasTest {
  // The batch ends at offset 5, and 10 records are committed unless `committed` says otherwise.
  void corrupt(std::int32_t broker, StoredDamage::Kind kind = StoredDamage::Kind::detectable, Offset committed = Offset{10}) {
    atlas.damaged_at(NodeId{broker}, {"orders-0", kind, Offset{5}, [this] { return is_on_disk; }, Offset{3}}, committed,
                     at_second(2));
  }
  bool is_on_disk = true;
};

TEST_F(CorruptAtlasTest, CorruptionIsWaivedOnlyOnceNoIntactReplicaIsInSync) {
  corrupt(1);
  corrupt(2);
  atlas.leads(id, NodeId{2}, at_second(3));
  EXPECT_TRUE(demanded());
  EXPECT_EQ(atlas.repairable_corruption().size(), 2U);
  EXPECT_TRUE(atlas.has_damage("orders-0", NodeId{1}));
  EXPECT_FALSE(atlas.has_damage("orders-1", NodeId{1}));
  view.view->in_sync = {NodeId{1}, NodeId{2}};
  cut(3, 4);
  atlas.look(at_second(4));
  EXPECT_FALSE(demanded());
  EXPECT_TRUE(atlas.lost_partitions().contains(id));
}

TEST_F(CorruptAtlasTest, RepairedReplicaIsAnIntactCopyAgain) {
  corrupt(1);
  is_on_disk = false;
  view.view->in_sync = {NodeId{1}};
  atlas.look(at_second(3));
  EXPECT_TRUE(demanded());
  EXPECT_TRUE(atlas.repairable_corruption().empty());
}

TEST_F(CorruptAtlasTest, ReplicaWhoseStartRemovedTheCorruptionIsNotIntactYet) {
  corrupt(1);
  atlas.flushes_stopped(NodeId{1}, at_second(2));
  atlas.launched(NodeId{1});
  is_on_disk = false;
  view.view->in_sync = {NodeId{1}};
  atlas.look(at_second(3));
  EXPECT_FALSE(demanded());
}

TEST_F(CorruptAtlasTest, OnlyAStartInProgressCanRemoveLaterCorruption) {
  atlas.launched(NodeId{1});
  atlas.launched(NodeId{2});
  atlas.recovered(NodeId{2}, at_second(1));
  corrupt(1);
  corrupt(2);
  is_on_disk = false;
  view.view->in_sync = {NodeId{1}, NodeId{2}};
  atlas.look(at_second(3));
  EXPECT_TRUE(demanded());
  view.view->in_sync = {NodeId{1}};
  atlas.look(at_second(4));
  EXPECT_FALSE(demanded());
}

TEST_F(AtlasTest, FileThatIsRemovedDuringAStartStaysMissingUntilTheNextOne) {
  atlas.launched(NodeId{2});
  atlas.damaged_at(NodeId{2}, {.log = "orders-0", .kind = StoredDamage::Kind::removed}, Offset{10}, at_second(2));
  EXPECT_TRUE(atlas.has_damage("orders-0", NodeId{2}));
  atlas.launched(NodeId{2});
  EXPECT_FALSE(atlas.has_damage("orders-0", NodeId{2}));
}

TEST_F(CorruptAtlasTest, CorruptBaseOffsetIsWaivedOnlyOnceItCanBeServed) {
  corrupt(2, StoredDamage::Kind::offset_or_epoch);
  EXPECT_TRUE(demanded());
  atlas.leads(id, NodeId{2}, at_second(3));
  EXPECT_FALSE(demanded());
}

TEST_F(CorruptAtlasTest, UnreplicatedBatchIsWaivedOnlyOnTheLeader) {
  corrupt(2, StoredDamage::Kind::detectable, Offset{4});
  EXPECT_TRUE(demanded());
  corrupt(1, StoredDamage::Kind::detectable, Offset{4});
  EXPECT_FALSE(demanded());
}

TEST_F(AtlasTest, CorruptFollowerWaivesNothingUntilItIsElected) {
  atlas.damaged(NodeId{2});
  EXPECT_TRUE(demanded());
  EXPECT_FALSE(atlas.controller_corrupted());
  atlas.leads(id, NodeId{3}, at_second(3));
  EXPECT_TRUE(demanded());
  atlas.leads(id, NodeId{2}, at_second(4));
  EXPECT_FALSE(demanded());
  EXPECT_TRUE(excused(50));
}

TEST_F(AtlasTest, WipesAreCountedPerServer) {
  atlas.struck(Harm::stored, NodeId{2}, at_second(2));
  EXPECT_EQ(atlas.wipes(NodeId{2}), 1);
  EXPECT_EQ(atlas.wipes(NodeId{1}), 0);
  EXPECT_FALSE(atlas.controller_wiped());
  atlas.struck(Harm::stored, NodeId{101}, at_second(2));
  EXPECT_TRUE(atlas.controller_wiped());
}

TEST_F(AtlasTest, ElectionWaiverLastsUntilADeposedLeaderStepsDown) {
  cut(2, 2);
  view.view->in_sync = {NodeId{2}};
  view.deposed = true;
  atlas.leads(id, NodeId{2}, at_second(20));
  EXPECT_TRUE(excused(21));
  view.deposed = false;
  atlas.look(at_second(22));
  EXPECT_FALSE(excused(22));
}

TEST_F(AtlasTest, ElectionWaiverSeesADeposedLeaderBeforeTheViewShowsTheElection) {
  cut(2, 2);
  view.view->in_sync = {NodeId{2}};
  view.view->leader_epoch = LeaderEpoch{1};
  atlas.starts_epoch(id, LeaderEpoch{4});
  atlas.leads(id, NodeId{2}, at_second(20));
  atlas.look(at_second(21));
  EXPECT_TRUE(excused(21));
  view.view->leader_epoch = LeaderEpoch{4};
  atlas.look(at_second(22));
  EXPECT_FALSE(excused(22));
}

TEST_F(AtlasTest, MetadataIsDemandedUntilAMajorityOfControllersIsWiped) {
  atlas.struck(Harm::stored, NodeId{1}, at_second(2));
  atlas.struck(Harm::stored, NodeId{101}, at_second(2));
  EXPECT_FALSE(atlas.metadata_destroyed());
  atlas.struck(Harm::stored, NodeId{102}, at_second(4));
  EXPECT_TRUE(atlas.metadata_destroyed());
}

TEST_F(AtlasTest, WhatNobodyCanTellIsWhatWasLastSeen) {
  cut(4, 1);
  view.view.reset();
  cut(1, 2);
  cut(2, 2);
  EXPECT_TRUE(demanded());
  cut(3, 2);
  EXPECT_FALSE(demanded());
}

struct FlushedAtlasTest : AtlasTest {
  FlushedAtlasTest() : AtlasTest{"config = { \"flush.messages\" = 1 }\n"} {}
};

TEST_F(FlushedAtlasTest, WhatEachReplicaFlushedIsDemandedOfTheLast) {
  for (const std::int32_t broker : {1, 2, 3}) cut(broker, 2);
  EXPECT_TRUE(demanded());
}

// The clean one's session ended first, and the controller took it out of the ISR.
TEST_F(AtlasTest, AReplicaThatLostPowerAndIsLeftAloneInTheIsrCostsWhatItLost) {
  view.view->in_sync = {NodeId{1}, NodeId{3}};
  cut(1, 2);
  EXPECT_TRUE(demanded()) << "3 is clean";
  view.view->in_sync = {NodeId{1}};
  atlas.leads(id, NodeId{1}, at_second(20));
  EXPECT_FALSE(demanded());
  EXPECT_TRUE(excused(19));
  EXPECT_FALSE(excused(20)) << "what it has is what counts";
}

TEST_F(AtlasTest, ACleanReplicaThatIsEligibleIsTheOneToLead) {
  cut(1, 2);
  view.view->in_sync = {NodeId{1}};
  view.view->eligible = {NodeId{3}};
  atlas.leads(id, NodeId{1}, at_second(20));
  EXPECT_TRUE(demanded());
}

TEST_F(AtlasTest, AReplicaThatCaughtUpAfterItsPowerCutLosesNothingAsALeader) {
  cut(1, 2);
  back(1, 12);
  view.view->leader = NodeId{2};
  atlas.look(at_second(13));
  view.view->in_sync = {NodeId{1}};
  atlas.leads(id, NodeId{1}, at_second(14));
  EXPECT_TRUE(demanded());
}

TEST_F(AtlasTest, AnUncleanElectionOfATopicThatForbidsItIsNotExcused) {
  view.view->recovering = true;
  atlas.leads(id, NodeId{2}, at_second(20));
  EXPECT_TRUE(demanded());
}

TEST_F(AtlasTest, PowerCutWaiverLastsUntilADeposedLeaderStepsDown) {
  view.view->in_sync = {NodeId{1}};
  cut(1, 2);
  view.deposed = true;
  back(1, 3);
  atlas.look(at_second(4));
  EXPECT_TRUE(excused(5));
  view.deposed = false;
  atlas.look(at_second(6));
  EXPECT_FALSE(excused(6));
}

TEST_F(AtlasTest, ElectionOfTheLastKnownLeaderIgnoresAStaleElr) {
  view.view->in_sync = {NodeId{1}};
  view.view->eligible = {NodeId{2}};
  cut(1, 2);
  EXPECT_TRUE(demanded());
  view.view->leader = no_node;
  view.view->in_sync.clear();
  atlas.leads(id, NodeId{1}, at_second(20), true);
  EXPECT_FALSE(demanded());
}

TEST_F(AtlasTest, PowerCutWaivesOnlyWhatAnElectableReplicaLost) {
  for (const auto& [broker, end] : {std::pair{1, 8}, std::pair{2, 6}, std::pair{3, 9}}) {
    atlas.struck(Harm::unsynced, NodeId{broker}, at_second(2), [&, kept = end] { return Survivors{{id, {.end = kept}}}; });
  }
  EXPECT_EQ(histories.partition(id).excused_from(), 6);
}

TEST_F(AtlasTest, PowerCutThatDropsNothingWaivesNothing) {
  for (const std::int32_t broker : {1, 2, 3}) {
    atlas.struck(Harm::unsynced, NodeId{broker}, at_second(2), [&] { return Survivors{{id, {.end = 10, .intact = true}}}; });
  }
  EXPECT_FALSE(excused(3));
}

TEST_F(AtlasTest, LaterWaiverDoesNotReachDownToAnEarlierOne) {
  PartitionHistory& partition = histories.partition(id);
  histories.permit_loss(checks.waivers(), lossy_leader_waiver, id, {2}, {.event = "an election"}, at_second(3));
  histories.permit_loss(checks.waivers(), lossy_leader_waiver, id, {8}, {.event = "an election"}, at_second(9));
  EXPECT_TRUE(partition.excused(at_second(2), 5));
  EXPECT_FALSE(partition.excused(at_second(4), 5));
  EXPECT_TRUE(partition.excused(at_second(4), 8));
}

struct TimedAtlasTest : AtlasTest {
  TimedAtlasTest()
      : AtlasTest{"config = { \"flush.ms\" = 100 }\n", "config = { \"log.flush.scheduler.interval.ms\" = 100 }\n"} {}
};

TEST_F(TimedAtlasTest, ReplicaThatHasBeenInSyncHasFlushedOldRecords) {
  atlas.look(at_second(1));
  for (const std::int32_t broker : {1, 2, 3}) cut(broker, 10);
  EXPECT_TRUE(demanded());
}

TEST_F(TimedAtlasTest, FailedSyncOfAnotherServerChangesNothing) {
  atlas.look(at_second(1));
  atlas.sync_failed(NodeId{4});
  for (const std::int32_t broker : {1, 2, 3}) cut(broker, 10);
  EXPECT_TRUE(demanded());
}

TEST_F(TimedAtlasTest, ReplicaThatHasJustCaughtUpHasNot) {
  view.view->in_sync = {NodeId{1}, NodeId{2}};
  atlas.look(at_second(1));
  view.view->in_sync.emplace_back(3);
  for (const std::int32_t broker : {1, 2, 3}) cut(broker, 10);
  EXPECT_FALSE(demanded());
}

struct UncleanAtlasTest : AtlasTest {
  UncleanAtlasTest() : AtlasTest{"config = { \"unclean.leader.election.enable\" = true }\n"} {}
};

TEST_F(UncleanAtlasTest, EverythingIsDemandedUntilAReplicaOutOfSyncLeads) {
  EXPECT_FALSE(excused(10));
  atlas.leads(id, NodeId{2}, at_second(20));
  EXPECT_TRUE(demanded()) << "it was in sync";
}

TEST_F(UncleanAtlasTest, UncleanLeaderMustKeepWhatIsBelowItsHighWatermark) {
  atlas.leads(id, NodeId{2}, at_second(20), true, [] { return 7; });
  EXPECT_EQ(histories.partition(id).excused_from(), 7);
}

TEST_F(UncleanAtlasTest, WaiverAppliesAgainWhileALateLeaderOfAnEarlierEpochServes) {
  const auto seven = [] { return 7; };
  atlas.leads(id, NodeId{2}, at_second(20), true, seven, LeaderEpoch{3});
  atlas.look(at_second(21));
  atlas.leads(id, NodeId{3}, at_second(22), false, seven, LeaderEpoch{4});
  EXPECT_FALSE(excused(22)) << "a later leader must keep everything";
  atlas.leads(id, NodeId{1}, at_second(23), false, seven, LeaderEpoch{1});
  EXPECT_TRUE(excused(24));
  EXPECT_EQ(histories.partition(id).excused_from(), 7);
  atlas.look(at_second(25));
  EXPECT_FALSE(excused(25));
}

TEST_F(UncleanAtlasTest, AStaleFollowerExtendsTheWaiverOnlyIfConsumersMayReadFromIt) {
  view.follower_epoch = LeaderEpoch{1};
  atlas.leads(id, NodeId{2}, at_second(20), true, nullptr, LeaderEpoch{2});
  atlas.look(at_second(21));
  EXPECT_FALSE(excused(21));

  plan = cluster_plan(
      "config = { \"unclean.leader.election.enable\" = true }\n[[workload]]\nconsume = \"orders\"\nrack = \"rack-1\"\n",
      "racks = 2\nconfig = { \"replica.selector.class\" = \"org.apache.kafka.common.replica.RackAwareReplicaSelector\" }\n");
  atlas.leads(id, NodeId{3}, at_second(30), true, nullptr, LeaderEpoch{3});
  atlas.look(at_second(31));
  EXPECT_TRUE(excused(32));
  view.follower_epoch = LeaderEpoch{3};
  atlas.look(at_second(33));
  EXPECT_FALSE(excused(33));
}

TEST_F(UncleanAtlasTest, ALateLeaderMayLoseNothingAfterCleanElections) {
  atlas.leads(id, NodeId{2}, at_second(20), false, nullptr, LeaderEpoch{3});
  atlas.leads(id, NodeId{1}, at_second(23), false, nullptr, LeaderEpoch{1});
  EXPECT_FALSE(excused(24));
}

TEST_F(UncleanAtlasTest, AnUncleanElectionIsExcusedUntilTheLeaderOfBeforeKnowsOfIt) {
  view.view->recovering = true;
  atlas.leads(id, NodeId{2}, at_second(20));
  EXPECT_FALSE(demanded());
  view.deposed = true;
  atlas.look(at_second(21));
  EXPECT_TRUE(excused(22));
  view.deposed = false;
  atlas.look(at_second(23));
  EXPECT_TRUE(excused(22));
  EXPECT_FALSE(excused(23));
}

// What a group is and has committed is demanded for as long as a sound replica has it: then each of these is noticed.
struct GroupAtlasTest : AtlasTest {
  explicit GroupAtlasTest(const std::string& of_brokers = "") : AtlasTest{"", of_brokers} {
    groups.place("billing", histories.partition_id(offsets_topic, 7));
  }
  void given(std::string_view member, std::int32_t generation, const std::vector<PartitionId>& partitions) {
    groups.one_owner.given(histories, "billing", member, generation, partitions, at_second(40), joined);
    groups.released.given(histories, "billing", member, generation, partitions, at_second(40), joined);
    groups.generations.given("billing", member, generation, at_second(40), joined);
  }
  std::set<std::string_view> noticed() {
    given("a", 7, {id});
    given("b", 7, {id});
    given("a", 7, {});
    groups.generations.asks("billing", "c");
    given("c", 6, {});
    GroupCommit commit{.group = "billing", .partition = id, .generation = 7, .offset = 3, .at = at_second(41)};
    groups.commits.sent(commit);
    groups.commits.done(histories, commit);
    groups.commits.found(histories, {.group = "billing",
                                     .partition = id,
                                     .generation = 7,
                                     .offset = -1,
                                     .asked = at_second(42),
                                     .at = at_second(43),
                                     .joined = joined});
    std::set<std::string_view> names;
    for (const Finding& finding : checks.findings()) names.insert(finding.check);
    return names;
  }
  GroupChecks groups{checks, histories};
  Instant joined{};  // of all members
  const std::set<std::string_view> all{"one_owner_a_generation", "released_before_given", "generations_grow", "commits_kept"};
};

TEST_F(GroupAtlasTest, GroupsAreHeldToAccountWhileOneReplicaOfTheirsIsClean) {
  cut(1, 2);
  atlas.struck(Harm::stored, NodeId{2}, at_second(2));
  atlas.struck(Harm::stored, NodeId{4}, at_second(2));
  EXPECT_EQ(noticed(), all);
}

TEST_F(GroupAtlasTest, NothingIsDemandedOfAGroupThatMayHaveLostWhatItWas) {
  for (const std::int32_t broker : {1, 2, 3}) cut(broker, 2);
  back(1, 3);
  EXPECT_TRUE(noticed().empty());
}

TEST_F(GroupAtlasTest, ChecksStartAgainForMembersThatJoinAfterALoss) {
  given("a", 9, {id});
  for (const std::int32_t broker : {1, 2, 3}) cut(broker, 2);
  back(1, 3);
  joined = at_second(4);
  groups.generations.asks("billing", "b");
  given("b", 1, {id});
  groups.released.let_go("billing", "b", std::vector{id});
  EXPECT_TRUE(checks.findings().empty());
  EXPECT_EQ(noticed(), all);
}

TEST_F(GroupAtlasTest, ChecksStartAgainAfterTheGroupIsDeleted) {
  given("a", 9, {});
  groups.deleted("billing", at_second(3));
  joined = at_second(4);
  given("a", 1, {});
  EXPECT_TRUE(checks.findings().empty());
  EXPECT_EQ(noticed(), all);
}

TEST_F(GroupAtlasTest, ALeaderThatLostPowerAndLeadsAloneMayHaveLostItsGroups) {
  view.view->in_sync = {NodeId{1}, NodeId{3}};
  cut(1, 2);
  view.view->in_sync = {NodeId{1}};
  atlas.leads(histories.partition_id(offsets_topic, 7), NodeId{1}, at_second(20));
  EXPECT_TRUE(noticed().empty());
}

TEST_F(GroupAtlasTest, DamageOfAReplicaFreesItsGroupsForGood) {
  atlas.damaged(NodeId{1});
  EXPECT_TRUE(noticed().empty());
}

struct FlushedGroupAtlasTest : GroupAtlasTest {
  FlushedGroupAtlasTest() : GroupAtlasTest{"broker_config = { \"log.flush.interval.messages\" = 1 }\n"} {}
};

TEST_F(FlushedGroupAtlasTest, GroupsThatFlushEachRecordLoseNothingWithThePower) {
  for (const std::int32_t broker : {1, 2, 3}) cut(broker, 2);
  EXPECT_EQ(noticed(), all);
}

}  // namespace
}  // namespace squall::scenarios
