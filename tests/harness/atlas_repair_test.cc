// When the atlas counts a replica with corrupt or lost files as repaired.
#include <gtest/gtest.h>

#include <chrono>

#include "sim/engine/faults/power_cut_survey.h"
#include "sim/model/atlas.h"
#include "tests/harness/fake_view.h"

namespace squall::scenarios {
namespace {

struct AtlasRepairTest : testing::Test {
  AtlasRepairTest() { atlas.look_through(view); }

  static Instant at(int second) { return Instant{std::chrono::seconds{second}}; }
  void lose_file_of(NodeId broker) {
    atlas.damaged_at(broker, {.log = "orders-0", .kind = StoredDamage::Kind::removed}, Offset{10}, at(2));
  }
  void restart_after_loss(NodeId broker) {
    lose_file_of(broker);
    atlas.launched(broker);
    atlas.recovered(broker, at(3));
  }

  Scenario scenario =
      parse_scenario("title = 't'\n[cluster]\nbrokers = 3\ncontrollers = 3\n[[topic]]\nname = 'orders'\nreplication = 3\n",
                     "x.toml", "x")
          .value();
  Plan plan = make_plan(scenario, 1);
  CheckList checks;
  History histories;
  FakeView view;
  Atlas atlas{plan, histories, checks};
  PartitionId id = histories.partition_id("orders", 0);
};

TEST_F(AtlasRepairTest, CorruptionReturnsWithARestoredSegment) {
  bool is_on_disk = true;
  const StoredDamage corruption{.log = "orders-0", .batch_end = Offset{5}, .is_on_disk = [&] { return is_on_disk; }};
  atlas.damaged_at(NodeId{3}, corruption, Offset{10}, at(1));
  is_on_disk = false;
  lose_file_of(NodeId{3});
  EXPECT_TRUE(atlas.repairable_corruption().empty());
  EXPECT_TRUE(atlas.may_have_corruption_in_removed_file());
  is_on_disk = true;
  EXPECT_FALSE(atlas.may_have_corruption_in_removed_file());
  EXPECT_EQ(atlas.repairable_corruption().size(), 1U);
}

TEST_F(AtlasRepairTest, ViewThatWentBackIsNoProofOfCatchingUp) {
  PartitionHistory& history = histories.partition(id);
  history.note(0, 0, history.next_sequence(0), Slot::acknowledged);
  atlas.struck(Harm::unsynced, NodeId{1}, at(2));
  atlas.recovered(NodeId{1}, at(3));
  const PartitionView old = *view.view;
  view.view = PartitionView{.replicas = old.replicas, .in_sync = {NodeId{1}}, .leader_epoch = LeaderEpoch{5}};
  atlas.look(at(4));
  view.view = old;
  view.view->leader = NodeId{3};
  atlas.look(at(5));
  ASSERT_EQ(history.end(), 1);
  atlas.leads(id, NodeId{1}, at(6), true);
  EXPECT_EQ(history.end(), 0);
}

TEST_F(AtlasRepairTest, ViewFromBeforeAPowerCutIsNoProofOfCatchingUp) {
  PartitionHistory& history = histories.partition(id);
  history.note(0, 0, history.next_sequence(0), Slot::acknowledged);
  view.view = PartitionView{
      .leader = NodeId{1}, .replicas = {NodeId{1}, NodeId{3}}, .in_sync = {NodeId{1}, NodeId{3}}, .partition_epoch = 0};
  atlas.struck(Harm::unsynced, NodeId{3}, at(2));
  atlas.recovered(NodeId{3}, at(3));
  atlas.look(at(4));
  ASSERT_EQ(history.end(), 1);
  atlas.leads(id, NodeId{3}, at(5), true);
  EXPECT_EQ(history.end(), 0);
}

TEST_F(AtlasRepairTest, ElectionAsTheOnlyIsrMemberIsNoRepair) {
  restart_after_loss(NodeId{1});
  view.view->in_sync = {NodeId{1}};
  atlas.look(at(10));
  EXPECT_TRUE(atlas.lost_partitions().contains(id));
}

TEST_F(AtlasRepairTest, ReplicaThatWasInSyncWithOthersIsRepaired) {
  restart_after_loss(NodeId{1});
  atlas.look(at(10));
  view.view->in_sync = {NodeId{1}};
  atlas.look(at(11));
  EXPECT_FALSE(atlas.lost_partitions().contains(id));
}

TEST_F(AtlasRepairTest, MetadataIsGuaranteedUntilAMajorityIsDamagedAtOnce) {
  const StoredDamage corruption{.log = "__cluster_metadata-0", .is_on_disk = [] { return true; }};
  atlas.damaged_at(NodeId{101}, corruption, Offset{0}, at(1));
  atlas.metadata_repaired(NodeId{101});
  atlas.damaged_at(NodeId{102}, corruption, Offset{0}, at(2));
  EXPECT_FALSE(atlas.metadata_destroyed());
  EXPECT_FALSE(atlas.may_lose_metadata());
  atlas.damaged_at(NodeId{103}, corruption, Offset{0}, at(3));
  EXPECT_TRUE(atlas.metadata_destroyed());
}

TEST_F(AtlasRepairTest, ControllerWithALostWriteOutsideItsBatchesIsNeverRepaired) {
  atlas.damaged_at(NodeId{101}, {.log = "__cluster_metadata-0", .is_outside_batches = true}, Offset{0}, at(1));
  EXPECT_TRUE(atlas.may_lose_metadata());
  EXPECT_FALSE(atlas.has_undetectable_metadata_damage(NodeId{102}));
  atlas.metadata_repaired(NodeId{101});
  atlas.damaged_at(NodeId{102}, {.log = "__cluster_metadata-0"}, Offset{0}, at(2));
  EXPECT_TRUE(atlas.metadata_destroyed());
}

TEST(PowerCutSurveyTest, OnlyACorruptHeaderHidesBatches) {
  const auto batch = [](std::int64_t base, std::uint64_t digest = 1) {
    return StoredBatch{Offset{base}, Offset{base + 2}, digest};
  };
  EXPECT_TRUE(covers_offsets({batch(0), batch(2, 9), batch(4)}, Offset{1}, Offset{6})) << "a corrupt payload";
  EXPECT_TRUE(covers_offsets({}, Offset{6}, Offset{6}));
  EXPECT_FALSE(covers_offsets({batch(0), batch(2)}, Offset{0}, Offset{6}));
  EXPECT_FALSE(covers_offsets({batch(0), batch(4)}, Offset{0}, Offset{6}));
  EXPECT_FALSE(covers_offsets({batch(2), batch(4)}, Offset{0}, Offset{6}));
}

TEST_F(AtlasRepairTest, PowerCutThatKeepsACorruptPayloadWaivesNothingAfterTheRepair) {
  bool is_on_disk = true;
  atlas.damaged_at(NodeId{3}, {.log = "orders-0", .batch_end = Offset{5}, .is_on_disk = [&] { return is_on_disk; }}, Offset{10},
                   at(1));
  atlas.struck(Harm::unsynced, NodeId{3}, at(2), [&] { return Survivors{{id, {.end = 10, .intact = true}}}; });
  is_on_disk = false;
  atlas.look(at(3));
  atlas.leads(id, NodeId{3}, at(5), true);
  EXPECT_FALSE(histories.partition(id).excused(at(3), 5));
}

TEST_F(AtlasRepairTest, PowerCutThatRemovesACorruptTailIsNoRepair) {
  bool is_on_disk = true;
  atlas.damaged_at(NodeId{3}, {.log = "orders-0", .batch_end = Offset{5}, .is_on_disk = [&] { return is_on_disk; }}, Offset{10},
                   at(1));
  atlas.struck(Harm::unsynced, NodeId{3}, at(2), [&] {
    is_on_disk = false;
    return Survivors{{id, {.end = 3, .intact = false}}};
  });
  atlas.look(at(3));
  const PartitionHistory& history = histories.partition(id);
  atlas.leads(id, NodeId{2}, at(4));
  EXPECT_FALSE(history.excused(at(3), 5)) << "an intact replica leads";
  atlas.leads(id, NodeId{3}, at(5), true);
  EXPECT_TRUE(history.excused(at(3), 5));
}

}  // namespace
}  // namespace squall::scenarios
