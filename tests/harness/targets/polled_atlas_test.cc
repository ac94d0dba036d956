// The loss that a wipe permits on a target without server events.
#include <gtest/gtest.h>

#include <set>

#include "sim/model/atlas.h"

namespace squall::scenarios {
namespace {

struct OnePartitionView final : ClusterView {
  [[nodiscard]] NodeId active_controller() const override { return NodeId{101}; }
  [[nodiscard]] std::optional<PartitionView> partition(std::string_view /*topic*/, std::int32_t /*index*/) const override {
    return state;
  }
  PartitionView state{
      .leader = NodeId{1}, .replicas = {NodeId{1}, NodeId{2}, NodeId{3}}, .in_sync = {NodeId{1}, NodeId{2}, NodeId{3}}};
};

Plan three_replica_plan() {
  constexpr std::string_view text =
      "title = 't'\ncluster = { brokers = 3, controllers = 3 }\ntopic = [{ name = 'orders', replication = 3 }]";
  return make_plan(parse_scenario(text, "x.toml", "x").value(), 1);
}

struct PolledAtlasTest : testing::Test {
  PolledAtlasTest() {
    atlas.look_through(view);
    history.note(0, 0, history.next_sequence(0), Slot::acknowledged);
  }
  void poll(int second) {
    atlas.waive_unseen_lossy_elections([this](NodeId broker) { return !unhealthy.contains(broker.value()); });
    atlas.look(Instant{std::chrono::seconds{second}});
  }
  void wipe(std::int32_t broker, int second) {
    unhealthy.insert(broker);
    atlas.struck(Harm::stored, NodeId{broker}, Instant{std::chrono::seconds{second}});
  }
  [[nodiscard]] bool is_guaranteed() const { return history.end() == 1; }
  [[nodiscard]] bool is_waived(int second) const { return history.excused(Instant{std::chrono::seconds{second}}, 0); }

  Plan plan = three_replica_plan();
  CheckList checks;
  History histories;
  PartitionHistory& history = histories.partition(histories.partition_id("orders", 0));
  OnePartitionView view;
  Atlas atlas{plan, histories, checks};
  std::set<std::int32_t> unhealthy;
};

TEST_F(PolledAtlasTest, RecordsAreGuaranteedWhileAnIntactInSyncReplicaIsHealthy) {
  wipe(1, 2);
  atlas.launched(NodeId{1});
  unhealthy.insert(2);
  poll(3);
  EXPECT_TRUE(is_guaranteed());
}

TEST_F(PolledAtlasTest, RecordsAreGuaranteedOnceTheWipedReplicaHasLeftTheIsr) {
  wipe(1, 2);
  view.state.leader = NodeId{2};
  view.state.in_sync = {NodeId{2}, NodeId{3}};
  unhealthy = {1, 2, 3};
  atlas.launched(NodeId{1});
  poll(3);
  EXPECT_TRUE(is_guaranteed());
}

TEST_F(PolledAtlasTest, AWipedReplicaThatLeftTheIsrOfAnIntactLeaderMayNotBeElected) {
  wipe(1, 2);
  view.state.leader = NodeId{2};
  view.state.in_sync = {NodeId{2}};
  poll(3);
  unhealthy = {1, 2, 3};
  view.state.leader = no_node;
  view.state.in_sync.clear();
  poll(4);
  atlas.launched(NodeId{1});
  view.state.leader = NodeId{1};
  view.state.in_sync = {NodeId{1}};
  poll(5);
  EXPECT_TRUE(is_guaranteed());
}

TEST_F(PolledAtlasTest, ReplicasThatAreHealthyAgainMayHaveLeftTheIsrUnseen) {
  unhealthy = {2, 3};
  wipe(1, 2);
  poll(3);
  unhealthy = {1};
  poll(4);
  atlas.launched(NodeId{1});
  EXPECT_FALSE(is_guaranteed());
}

TEST_F(PolledAtlasTest, LossIsPermittedFromWhenOnlyAWipedReplicaIsElectableUntilFullReplication) {
  unhealthy = {2, 3};
  wipe(1, 2);
  poll(3);
  EXPECT_TRUE(is_guaranteed());
  atlas.launched(NodeId{1});
  EXPECT_FALSE(is_guaranteed());
  unhealthy.erase(1);
  atlas.recovered(NodeId{1}, Instant{std::chrono::seconds{4}});
  view.state.in_sync = {NodeId{1}};
  poll(5);
  poll(6);
  EXPECT_TRUE(is_waived(7));
  unhealthy.clear();
  view.state.in_sync = view.state.replicas;
  poll(8);
  EXPECT_FALSE(is_waived(9));
}

}  // namespace
}  // namespace squall::scenarios
