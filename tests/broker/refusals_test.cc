// What is refused, and in which words.
#include "broker/partition/partition.h"
#include "core/log/partition/log_state.h"
#include "core/protocol/error_code.h"
#include "core/protocol/messages/api_versions.h"
#include "core/protocol/messages/create_partitions.h"
#include "core/protocol/messages/create_topics.h"
#include "core/protocol/messages/delete_records.h"
#include "core/protocol/messages/describe_configs.h"
#include "core/protocol/messages/describe_topic_partitions.h"
#include "core/protocol/messages/fetch.h"
#include "core/protocol/messages/incremental_alter_configs.h"
#include "core/protocol/messages/list_offsets.h"
#include "core/protocol/messages/produce.h"
#include "tests/broker/fixture.h"

namespace squall::broker {
namespace {

using protocol::ErrorCode;
using RefusalsTest = BrokerTest;

const std::string huge(32'767, 'x');  // as long as a string of the protocol may be
constexpr std::size_t message_bytes_max = 1'000;

TEST_F(RefusalsTest, AnErrorThatQuotesALongValueIsStillAnswered) {
  start();
  talk([](Caller& caller) {
    protocol::CreateTopicsRequest create;
    create.topics.push_back({.name = huge, .num_partitions = 1, .replication_factor = 1, .assignments = {}, .configs = {}});
    create.topics.push_back(
        {.name = "t", .num_partitions = 1, .replication_factor = 1, .assignments = {}, .configs = {{"retention.ms", huge}}});
    create.topics.push_back(
        {.name = "u", .num_partitions = 1, .replication_factor = 1, .assignments = {}, .configs = {{huge, huge}}});
    create.topics.push_back(
        {.name = "v", .num_partitions = 1, .replication_factor = 1, .assignments = {}, .configs = {{huge, std::nullopt}}});
    const auto created = caller.ask<protocol::CreateTopicsResponse>(create, 7);
    ASSERT_TRUE(created) << "the connection was closed";
    ASSERT_EQ(created->topics.size(), 4U);
    for (const auto& topic : created->topics) {
      EXPECT_NE(topic.error_code, 0);
      EXPECT_LT(topic.error_message->size(), message_bytes_max);
    }
    protocol::IncrementalAlterConfigsRequest alter;
    for (const std::int8_t type : {std::int8_t{2}, std::int8_t{4}, std::int8_t{8}}) {
      auto& resource = alter.resources.emplace_back();
      resource.resource_type = type;
      resource.resource_name = huge;
      for (int i = 0; i < 3; ++i) resource.configs.push_back({.name = huge, .config_operation = 0, .value = huge});
    }
    const auto altered = caller.ask<protocol::IncrementalAlterConfigsResponse>(alter, 1);
    ASSERT_TRUE(altered) << "the connection was closed";
    for (const auto& resource : altered->responses) {
      EXPECT_NE(resource.error_code, 0);
      EXPECT_LT(resource.error_message->size(), message_bytes_max);
    }
    protocol::DescribeConfigsRequest describe;
    auto& resource = describe.resources.emplace_back();
    resource.resource_type = 4;
    resource.resource_name = huge;
    const auto described = caller.ask<protocol::DescribeConfigsResponse>(describe, 4);
    ASSERT_TRUE(described) << "the connection was closed";
    EXPECT_EQ(described->results.at(0).error_code, wire(ErrorCode::invalid_request));
    EXPECT_LT(described->results.at(0).error_message->size(), message_bytes_max);
  });
}

TEST_F(RefusalsTest, ByTopicIdAnUnknownOneAndZeroAreUnknownTopicIds) {
  start();
  talk([](Caller& caller) {
    for (const Uuid id : {Uuid{}, Uuid{.most_significant = 1, .least_significant = 2}}) {
      const ByteBuffer records = batch_of(1);
      protocol::ProduceRequest produce;
      produce.acks = -1;
      auto& data = produce.topic_data.emplace_back();
      data.topic_id = id;
      data.partition_data.push_back({0, protocol::Records::of(records)});
      const auto produced = caller.ask<protocol::ProduceResponse>(produce, 13);
      ASSERT_TRUE(produced);
      EXPECT_EQ(produced->responses.at(0).partition_responses.at(0).error_code, wire(ErrorCode::unknown_topic_id));
      for (const std::int16_t version : {std::int16_t{13}, std::int16_t{18}}) {
        protocol::FetchRequest fetch;
        fetch.max_bytes = 1 << 20;
        auto& topic = fetch.topics.emplace_back();
        topic.topic_id = id;
        topic.partitions.emplace_back().partition_max_bytes = 1 << 20;
        const auto fetched = caller.ask<protocol::FetchResponse>(fetch, version);
        ASSERT_TRUE(fetched);
        EXPECT_EQ(fetched->responses.at(0).partitions.at(0).error_code, wire(ErrorCode::unknown_topic_id)) << version;
      }
    }
  });
}

// The broker stands still while all of them arrive, and then finds them in one go.
TEST_F(RefusalsTest, ABurstOfConnectionsDoesNotOvershootTheLimits) {
  for (const std::string key : {"max.connections", "max.connections.per.ip"}) {
    start({{key, "3"}});
    talk([this, &key](Caller& first) {
      constexpr int connections = 20;
      EXPECT_TRUE(first.ask<protocol::ApiVersionsResponse>(protocol::ApiVersionsRequest{}, 0));
      broker_node->pause(500ms);
      int served = 0;
      int ended = 0;
      runtime::WaitQueue done{first.world()};
      for (int i = 0; i < connections; ++i) {
        first.world().spawn("burst", [&] {
          Caller one{first.world(), "broker"};
          if (one.ask<protocol::ApiVersionsResponse>(protocol::ApiVersionsRequest{}, 0)) ++served;
          ++ended;
          done.wake_all();
          first.world().sleep_until(first.world().now() + 2s);  // holds its connection
        });
      }
      while (ended < connections) ASSERT_EQ(done.wait(first.world().now() + 10s), runtime::Wake::unparked);
      EXPECT_EQ(served, 2) << key;
      first.world().sleep_until(first.world().now() + 3s);
      Caller later{first.world(), "broker"};
      EXPECT_TRUE(later.ask<protocol::ApiVersionsResponse>(protocol::ApiVersionsRequest{}, 0)) << "they are free again";
    });
    broker_node->request_stop();
    simulation.run_for(5s);
  }
}

void create_with_policy(Caller& caller, const std::string& name, const std::string& cleanup_policy) {
  protocol::CreateTopicsRequest create;
  create.topics.push_back({.name = name,
                           .num_partitions = 2,
                           .replication_factor = 1,
                           .assignments = {},
                           .configs = {{"cleanup.policy", cleanup_policy}}});
  const auto created = caller.ask<protocol::CreateTopicsResponse>(create, 7);
  ASSERT_TRUE(created);
  ASSERT_EQ(created->topics.at(0).error_code, 0);
  caller.world().sleep_until(caller.world().now() + 1s);
}

TEST_F(RefusalsTest, DeleteRecordsChecksTheTopicBeforeTheOffset) {
  start();
  talk([](Caller& caller) {
    create_with_policy(caller, "deleted", "delete");
    create_with_policy(caller, "compacted", "compact");
    create_with_policy(caller, "__consumer_offsets", "compact");
    protocol::DeleteRecordsRequest request;
    for (const char* name : {"deleted", "compacted", "__consumer_offsets"}) request.topics.push_back({name, {{0, -2}}});
    const auto response = caller.ask<protocol::DeleteRecordsResponse>(request, 2);
    ASSERT_TRUE(response);
    EXPECT_EQ(response->topics.at(0).partitions.at(0).error_code, wire(ErrorCode::offset_out_of_range));
    EXPECT_EQ(response->topics.at(1).partitions.at(0).error_code, wire(ErrorCode::policy_violation));
    EXPECT_EQ(response->topics.at(2).partitions.at(0).error_code, wire(ErrorCode::invalid_topic_exception));
  });
}

TEST_F(RefusalsTest, ListOffsetsReturnsOneErrorForARepeatedPartition) {
  start();
  talk([](Caller& caller) {
    create_with_policy(caller, "t", "delete");
    protocol::ListOffsetsRequest request;
    request.replica_id = -1;
    request.topics.push_back({"t", {{0, -1, -1}, {1, -1, -1}, {0, -1, -2}}});
    const auto response = caller.ask<protocol::ListOffsetsResponse>(request, 7);
    ASSERT_TRUE(response);
    const auto& partitions = response->topics.at(0).partitions;
    ASSERT_EQ(partitions.size(), 2U);
    EXPECT_EQ(partitions[0].error_code, wire(ErrorCode::invalid_request));
    EXPECT_EQ(partitions[0].offset, -1);
    EXPECT_EQ(partitions[1].error_code, 0);
    EXPECT_EQ(partitions[1].offset, 0);
  });
}

TEST_F(RefusalsTest, ListOffsetsHasNoLastStableOffsetWhileTheProducerStateIsRebuilt) {
  bool is_done = false;
  broker_node->start("broker", [&](runtime::World& world) {
    Broker broker{world, broker_config_from({{"listeners", "PLAINTEXT://broker:9092"}, {"log.dirs", "/data"}})->config};
    ASSERT_TRUE(broker.start());
    Caller caller{world, "broker"};
    create_with_policy(caller, "t", "delete");
    const auto error_at = [&](std::int8_t isolation_level) {
      protocol::ListOffsetsRequest request;
      request.replica_id = -1;
      request.isolation_level = isolation_level;
      request.topics.push_back({"t", {{0, -1, -1}}});
      return caller.ask<protocol::ListOffsetsResponse>(request, 7).value().topics.at(0).partitions.at(0).error_code;
    };
    ASSERT_EQ(error_at(1), 0);
    const_cast<log::LogState&>(broker.partition("t", 0)->log().state()).needs_replay = true;
    EXPECT_EQ(error_at(1), wire(ErrorCode::kafka_storage_error));
    EXPECT_EQ(error_at(0), 0);
    broker.stop();
    is_done = true;
  });
  simulation.run_while([&] { return !is_done; }, simulation.now() + 60s);
  EXPECT_TRUE(is_done);
}

TEST_F(RefusalsTest, DescribeTopicPartitionsValidatesItsCursorAndMarksInternalTopics) {
  start();
  talk([](Caller& caller) {
    create_with_policy(caller, "__consumer_offsets", "compact");
    create_with_policy(caller, "t", "delete");
    const auto describe = [&](const std::string& cursor_topic, std::int32_t cursor_partition) {
      protocol::DescribeTopicPartitionsRequest request;
      request.topics.push_back({"__consumer_offsets"});
      request.topics.push_back({"t"});
      request.cursor = {cursor_topic, cursor_partition};
      using Response = protocol::DescribeTopicPartitionsResponse;
      return caller.ask<Response>(request, 0).value_or(Response{}).topics;
    };
    EXPECT_EQ(describe("t", -1).at(1).error_code, wire(ErrorCode::invalid_request));
    EXPECT_EQ(describe("other", 0).at(1).error_code, wire(ErrorCode::invalid_request));
    const auto topics = describe("__consumer_offsets", 1);
    ASSERT_EQ(topics.size(), 2U);
    EXPECT_TRUE(topics[0].is_internal);
    EXPECT_EQ(topics[0].partitions.size(), 1U);
    EXPECT_FALSE(topics[1].is_internal);
    EXPECT_TRUE(topics[1].partitions.at(0).offline_replicas.empty());
  });
}

}  // namespace
}  // namespace squall::broker
