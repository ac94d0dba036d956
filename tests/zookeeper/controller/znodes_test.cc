#include "broker/zookeeper/controller/znodes.h"

#include <gtest/gtest.h>

namespace squall::zookeeper {
namespace {

std::string text_of(const ByteBuffer& bytes) { return std::string{as_text(bytes)}; }

const Uuid topic_id = *Uuid::parse("Xk7mN3uQRTGQ5rqVGnjxBg");

TEST(Znodes, AStateReadsAsKafkaWritesIt) {
  const auto state = decode_state(
      as_bytes(R"({"controller_epoch":7,"leader":2,"version":1,"leader_epoch":4,"isr":[2,1],"leader_recovery_state":1})"), 9);
  ASSERT_TRUE(state);
  EXPECT_EQ(*state, (LeaderAndIsr{.leader = NodeId{2},
                                  .leader_epoch = LeaderEpoch{4},
                                  .controller_epoch = ControllerEpoch{7},
                                  .recovery = LeaderRecovery::recovering,
                                  .partition_epoch = 9,
                                  .in_sync = {NodeId{2}, NodeId{1}}}));
  EXPECT_EQ(decode_state(encode_state(*state), 9), state);
  EXPECT_EQ(decode_stored_state(encode_state(*state), 9, Zxid{50}).registrations_seen, Zxid{50});
  EXPECT_EQ(decode_stored_state(encode_state(*state, Zxid{30}), 9, Zxid{50}).registrations_seen, Zxid{30});
}

TEST(Znodes, AStateThatLacksAFieldIsNone) {
  EXPECT_FALSE(decode_state(as_bytes(R"({"leader":2,"leader_epoch":4,"isr":[2,1]})"), 0));
  EXPECT_FALSE(decode_state(as_bytes(""), 0));
}

TEST(Znodes, ATopicReadsAsKafkaWritesIt) {
  const auto topic = decode_topic(as_bytes(
      R"({"removing_replicas":{},"partitions":{"1":[2,3],"0":[1,2]},"topic_id":"Xk7mN3uQRTGQ5rqVGnjxBg","adding_replicas":{"1":[3]},"version":3})"));
  ASSERT_TRUE(topic);
  EXPECT_EQ(topic->id, topic_id);
  ASSERT_EQ(topic->partitions.size(), 2U);
  EXPECT_EQ(topic->partitions[0].replicas, (Nodes{NodeId{1}, NodeId{2}}));
  EXPECT_EQ(topic->partitions[1].adding, Nodes{NodeId{3}});
  EXPECT_EQ(decode_topic(encode_topic(*topic)), topic);
}

TEST(Znodes, ATopicWithAGapOrWithoutAnIdOrAReplicaIsNone) {
  EXPECT_FALSE(decode_topic(as_bytes(R"({"version":3,"topic_id":"Xk7mN3uQRTGQ5rqVGnjxBg","partitions":{"0":[1],"2":[1]}})")));
  EXPECT_FALSE(decode_topic(as_bytes(R"({"version":3,"topic_id":"Xk7mN3uQRTGQ5rqVGnjxBg","partitions":{"0":[]}})")));
  EXPECT_FALSE(decode_topic(as_bytes(R"({"version":3,"topic_id":"Xk7mN3uQRTGQ5rqVGnjxBg","partitions":{"x":[1]}})")));
  EXPECT_FALSE(decode_topic(as_bytes(R"({"version":1,"partitions":{"0":[1]}})")));
}

TEST(Znodes, ABrokerOfAnyVersionIsRead) {
  const auto first = decode_broker(as_bytes(R"({"version":1,"host":"a","port":9092,"jmx_port":-1,"timestamp":"1"})"));
  ASSERT_TRUE(first);
  EXPECT_EQ(first->endpoints, (std::vector<Endpoint>{{"PLAINTEXT", "a", 9092, 0}}));
  const auto third = decode_broker(
      as_bytes(R"({"version":3,"host":"a","port":1,"endpoints":["PLAINTEXT://a:1","SSL://[::1]:2"],"rack":"r"})"));
  ASSERT_TRUE(third);
  EXPECT_EQ(third->endpoints, (std::vector<Endpoint>{{"PLAINTEXT", "a", 1, 0}, {"SSL", "::1", 2, 1}}));
  EXPECT_EQ(third->rack, "r");
  const auto fifth = decode_broker(as_bytes(
      R"({"features":{},"listener_security_protocol_map":{"INSIDE":"SASL_SSL"},"endpoints":["INSIDE://b:3"],"host":null,"port":-1,"version":5})"));
  ASSERT_TRUE(fifth);
  EXPECT_EQ(fifth->endpoints, (std::vector<Endpoint>{{"INSIDE", "b", 3, 3}}));
  EXPECT_EQ(decode_broker(encode_broker(*fifth, WallTime{})), fifth);
  EXPECT_EQ(decode_broker(encode_broker(*third, WallTime{})), third);
}

TEST(Znodes, ABrokerWhoseEndpointsMakeNoSenseIsNone) {
  for (const char* const endpoint : {"a:1", "PLAINTEXT://a", "PLAINTEXT://a:x", "PLAINTEXT://a:65536", "OTHER://a:1"}) {
    EXPECT_FALSE(decode_broker(as_bytes(std::string{R"({"version":2,"endpoints":[")"} + endpoint + "\"]}"))) << endpoint;
  }
}

TEST(Znodes, TheControllerAndItsEpochAreReadAsTheyAreWritten) {
  EXPECT_EQ(text_of(encode_controller(NodeId{3}, wall_time_ms(17))),
            R"({"version":2,"brokerid":3,"timestamp":"17","kraftControllerEpoch":-1})");
  EXPECT_EQ(decode_controller(as_bytes(R"({"version":1,"brokerid":3,"timestamp":"17"})")), NodeId{3});
  EXPECT_EQ(text_of(encode_controller_epoch(ControllerEpoch{12})), "12");
  EXPECT_EQ(decode_controller_epoch(as_bytes("12")), ControllerEpoch{12});
  EXPECT_FALSE(decode_controller_epoch(as_bytes("12 ")));
}

TEST(Znodes, NotesAndConfigsAreReadAsTheyAreWritten) {
  const std::vector<PartitionName> partitions{{"a", PartitionIndex{0}}, {"b", PartitionIndex{3}}};
  EXPECT_EQ(decode_partitions(encode_partitions(partitions)), partitions);
  EXPECT_EQ(text_of(encode_log_dir_event(NodeId{2})), R"({"version":1,"broker":2,"event":1})");
  EXPECT_EQ(decode_log_dir_event(encode_log_dir_event(NodeId{2})), NodeId{2});
  EXPECT_FALSE(decode_log_dir_event(as_bytes("")));
  EXPECT_EQ(text_of(encode_config_change("orders")), R"({"version":2,"entity_path":"topics/orders"})");
  EXPECT_EQ(decode_config_change(encode_config_change("orders")), "orders");
  EXPECT_FALSE(decode_config_change(as_bytes(R"({"version":2,"entity_path":"brokers/1"})")));
  const ConfigMap config{{"retention.ms", "1"}, {"unclean.leader.election.enable", "true"}};
  EXPECT_EQ(decode_config(encode_config(config)), config);
}

TEST(Znodes, TheClusterAndProducerIdsAreReadAsKafkaWritesThem) {
  EXPECT_EQ(decode_cluster_id(as_bytes(R"({"version":"1","id":"MkU3OEVBNTcwNTJENDM2Qg"})")), "MkU3OEVBNTcwNTJENDM2Qg");
  EXPECT_EQ(decode_cluster_id(encode_cluster_id("x")), "x");
  const ProducerIdBlock block{.broker = NodeId{1}, .first = 1000, .last = 1999};
  EXPECT_EQ(decode_producer_ids(as_bytes(R"({"version":1,"broker":1,"block_start":"1000","block_end":"1999"})")), block);
  EXPECT_EQ(decode_producer_ids(encode_producer_ids(block)), block);
  EXPECT_FALSE(decode_producer_ids(as_bytes(R"({"version":1,"broker":1,"block_start":"x","block_end":"1999"})")));
}

TEST(Znodes, PathsAreTakenApart) {
  EXPECT_EQ(child_of("/brokers/topics", "/brokers/topics/orders"), "orders");
  EXPECT_EQ(child_of("/brokers/topics", "/brokers/topics/orders/partitions"), "");
  EXPECT_EQ(child_of("/brokers/topics", "/brokers/topics"), "");
  EXPECT_EQ(child_of("/brokers/topics", "/brokers/topicsx"), "");
}

}  // namespace
}  // namespace squall::zookeeper
