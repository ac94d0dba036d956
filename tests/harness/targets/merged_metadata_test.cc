#include "sim/targets/polled/merged_metadata.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <vector>

namespace squall::scenarios {
namespace {

using Ids = std::vector<std::int32_t>;

// One partition of `orders`. The ISR's members are the live brokers, and the leader is the controller.
protocol::MetadataResponse orders_led_by(std::int32_t leader, std::int32_t epoch, const Ids& isr) {
  protocol::MetadataResponse response;
  for (const std::int32_t id : isr) response.brokers.emplace_back().node_id = id;
  response.controller_id = leader;
  auto& topic = response.topics.emplace_back();
  topic.name = "orders";
  topic.topic_id = Uuid{1, 1};
  auto& partition = topic.partitions.emplace_back();
  partition.leader_id = leader;
  partition.leader_epoch = epoch;
  partition.replica_nodes = {1, 2, 3};
  partition.isr_nodes = isr;
  return response;
}

protocol::MetadataResponse without_topics() {
  protocol::MetadataResponse response = orders_led_by(1, 0, {1, 2, 3});
  response.topics.clear();
  return response;
}

MergedMetadata three_brokers_agree() {
  MergedMetadata merged;
  for (const std::int32_t id : {1, 2, 3}) merged.add(NodeId{id}, orders_led_by(1, 0, {1, 2, 3}));
  return merged;
}

raft::PartitionImage orders_in(const MergedMetadata& merged) { return merged.image()->find("orders")->partitions[0]; }

TEST(MergedMetadata, AnIsolatedLeaderDoesNotUndoTheElectionOfItsSuccessor) {
  MergedMetadata merged = three_brokers_agree();
  merged.add(NodeId{2}, orders_led_by(2, 1, {2, 3}));
  const Offset end = merged.image()->end_offset;
  merged.add(NodeId{1}, orders_led_by(1, 0, {1, 2, 3}));
  EXPECT_EQ(orders_in(merged).leader, NodeId{2});
  EXPECT_EQ(merged.controller(), NodeId{2});
  EXPECT_FALSE(merged.image()->is_active(NodeId{1}));
  EXPECT_EQ(merged.image()->end_offset, end);
}

TEST(MergedMetadata, AnIsolatedFollowerDoesNotUndoAnIsrChangeInTheSameEpoch) {
  MergedMetadata merged = three_brokers_agree();
  merged.add(NodeId{1}, orders_led_by(1, 0, {1, 2}));
  merged.disconnected(NodeId{3});
  merged.add(NodeId{3}, orders_led_by(1, 0, {1, 2, 3}));
  EXPECT_EQ(orders_in(merged).in_sync_replicas.ids(), (Ids{1, 2}));
  merged.add(NodeId{2}, orders_led_by(1, 0, {1, 2}));
  merged.add(NodeId{2}, orders_led_by(1, 0, {1, 2, 3}));
  EXPECT_EQ(orders_in(merged).in_sync_replicas.ids(), (Ids{1, 2, 3}));
}

TEST(MergedMetadata, AChangeInAnOlderLeaderEpochIsIgnored) {
  MergedMetadata merged = three_brokers_agree();
  merged.add(NodeId{2}, orders_led_by(2, 1, {2, 3}));
  merged.add(NodeId{3}, orders_led_by(1, 0, {1, 3}));
  EXPECT_EQ(orders_in(merged).leader, NodeId{2});
}

TEST(MergedMetadata, ALaggingBrokerDoesNotRestoreADeletedTopic) {
  MergedMetadata merged = three_brokers_agree();
  merged.add(NodeId{1}, without_topics());
  merged.add(NodeId{2}, orders_led_by(1, 0, {1, 2}));
  EXPECT_EQ(merged.image()->find("orders"), nullptr);
}

TEST(MergedMetadata, ARestartedBrokerThatLacksATopicDoesNotDeleteIt) {
  MergedMetadata merged = three_brokers_agree();
  merged.disconnected(NodeId{3});
  merged.add(NodeId{3}, without_topics());
  EXPECT_NE(merged.image()->find("orders"), nullptr);
}

}  // namespace
}  // namespace squall::scenarios
