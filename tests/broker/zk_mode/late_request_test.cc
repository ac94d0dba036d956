// Delayed requests in ZooKeeper mode.
#include <string>

#include "core/client/connection.h"
#include "core/protocol/messages/fetch.h"
#include "core/protocol/messages/leader_and_isr.h"
#include "raft/metadata/metadata_image.h"
#include "tests/broker/zk_mode/znode_cluster.h"

namespace squall::broker {
namespace {

// A leader does not know the epochs of other brokers, so it accepts a fetch of an earlier incarnation.
// The controller rejects every AlterPartition that has the stale epoch, and the follower's own session has no news to report.
TEST(ZookeeperMode, IsrOfAnIdlePartitionExpandsAfterAStaleFetch) {
  ZnodeCluster cluster{1, 3};
  cluster.wait_until_started();
  cluster.create_topic("orders", 1, 3);
  cluster.simulation.run_for(2s);
  const std::int32_t leader = cluster.process(0)->image()->find("orders")->partitions[0].leader.value();
  const auto topic = [&] { return cluster.process(leader)->image()->find("orders"); };
  sim::Node& absent = cluster.node("b" + std::to_string((leader + 1) % 3));
  absent.crash();
  cluster.run_until([&] { return topic()->partitions[0].in_sync_replicas.size() == 2; }, "the ISR shrinks");
  cluster.simulation.run_for(5s);

  cluster.talk([&](runtime::World& world) {
    const auto connection = client::Connection::open(world, {.host = "b" + std::to_string(leader), .port = 9092}, {});
    ASSERT_TRUE(connection) << connection.error().to_string();
    protocol::FetchRequest request;
    request.replica_state.replica_id = (leader + 2) % 3;
    request.replica_state.replica_epoch = 1;
    auto& wanted = request.topics.emplace_back();
    wanted.topic_id = topic()->id;
    wanted.partitions.emplace_back().current_leader_epoch = topic()->partitions[0].leader_epoch.value();
    const auto response = (*connection)->call(request);
    ASSERT_TRUE(response) << response.error().to_string();
    EXPECT_EQ(response->responses.at(0).partitions.at(0).error_code, 0);
  });

  absent.restart();
  cluster.run_until([&] { return topic()->partitions[0].in_sync_replicas.size() == 3; }, "the ISR expands", 10s);
  EXPECT_THAT(cluster.failures, testing::IsEmpty());
}

TEST(ZookeeperMode, ControlRequestOnAReplacedConnectionIsDropped) {
  ZnodeCluster cluster{1, 1};
  cluster.wait_until_started();
  cluster.talk([](runtime::World& world) {
    const auto older = client::Connection::open(world, {.host = "b0", .port = 9092}, {});
    const auto newer = client::Connection::open(world, {.host = "b0", .port = 9092}, {});
    ASSERT_TRUE(older && newer);
    protocol::LeaderAndIsrRequest request;
    request.controller_epoch = 1'000;
    EXPECT_EQ((*newer)->call(request).value().error_code, 0);
    ++request.controller_epoch;
    EXPECT_EQ((*older)->call(request).value().error_code, 0) << "another controller may have connected earlier";
    EXPECT_EQ((*newer)->call(request).value().error_code, 0);
    auto& topic = request.topic_states.emplace_back();
    topic.topic_name = "deleted";
    topic.topic_id = Uuid{1, 2};
    topic.partition_states.emplace_back().replicas = {0};
    EXPECT_FALSE((*older)->call(request));
  });
  EXPECT_EQ(cluster.process(0)->image()->find("deleted"), nullptr);
}

}  // namespace
}  // namespace squall::broker
