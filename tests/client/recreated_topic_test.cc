#include <gtest/gtest.h>

#include "tests/client/fixture.h"

namespace squall::client {
namespace {

class RecreatedTopicTest : public ClientTest {
 protected:
  // The client's epoch after node 0 has reported epoch 5 once, and then epoch 0 `reports` times, in each round.
  LeaderEpoch epoch_after(int reports, int rounds = 1) {
    LeaderEpoch result = no_epoch;
    run([&](runtime::World& world) {
      ClusterOptions only_first = options();
      only_first.bootstrap.resize(1);
      Cluster view{world, only_first};
      ASSERT_TRUE(view.topic("orders", world.now() + 1s).has_value());
      for (int round = 0; round < rounds; ++round) {
        cluster.partition("orders", 0).epoch = LeaderEpoch{5};
        cluster.partition("orders", 0).leader = known_leader;
        ASSERT_TRUE(view.refresh(world.now() + 1s).has_value());
        cluster.partition("orders", 0).epoch = LeaderEpoch{0};
        cluster.partition("orders", 0).leader = reported_leader;
        for (int report = 0; report < reports; ++report) ASSERT_TRUE(view.refresh(world.now() + 1s).has_value());
      }
      result = view.find_partition("orders", PartitionIndex{0})->leader_epoch;
    });
    return result;
  }
  void remove_topic_id() { cluster.topics.at("orders").id = {}; }

  NodeId known_leader{0};     // in epoch 5
  NodeId reported_leader{0};  // in epoch 0
};

TEST_F(RecreatedTopicTest, WithoutATopicIdTheLeadersRepeatedOlderEpochIsAdopted) {
  remove_topic_id();
  EXPECT_EQ(epoch_after(4), LeaderEpoch{0});
}

TEST_F(RecreatedTopicTest, LeaderThatLagsBrieflyIsIgnored) {
  remove_topic_id();
  EXPECT_EQ(epoch_after(3, 2), LeaderEpoch{5});
}

TEST_F(RecreatedTopicTest, OlderEpochFromAnotherNodeIsIgnored) {
  remove_topic_id();
  known_leader = reported_leader = NodeId{1};
  EXPECT_EQ(epoch_after(10), LeaderEpoch{5});
}

TEST_F(RecreatedTopicTest, OlderEpochFromTheNewLeaderIsAdoptedIfTheKnownLeaderIsGone) {
  remove_topic_id();
  known_leader = NodeId{99};
  EXPECT_EQ(epoch_after(4), LeaderEpoch{0});
}

TEST_F(RecreatedTopicTest, OlderEpochFromANonLeaderIsIgnoredIfTheKnownLeaderIsGone) {
  remove_topic_id();
  known_leader = NodeId{99};
  reported_leader = NodeId{1};
  EXPECT_EQ(epoch_after(10), LeaderEpoch{5});
}

TEST_F(RecreatedTopicTest, OlderEpochFromANonLeaderIsIgnoredForALeaderlessPartition) {
  remove_topic_id();
  known_leader = no_node;
  reported_leader = NodeId{1};
  EXPECT_EQ(epoch_after(10), LeaderEpoch{5});
}

TEST_F(RecreatedTopicTest, OlderEpochOfTheSameTopicIdIsIgnored) { EXPECT_EQ(epoch_after(10), LeaderEpoch{5}); }

}  // namespace
}  // namespace squall::client
