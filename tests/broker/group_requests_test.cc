// Consumer groups as a client sees them: a whole broker in the virtual world, spoken to frame by frame.
#include <gtest/gtest.h>

#include <algorithm>

#include "core/protocol/error_code.h"
#include "core/protocol/messages/api_versions.h"
#include "core/protocol/messages/consumer_group_describe.h"
#include "core/protocol/messages/consumer_group_heartbeat.h"
#include "core/protocol/messages/create_topics.h"
#include "core/protocol/messages/delete_topics.h"
#include "core/protocol/messages/find_coordinator.h"
#include "core/protocol/messages/heartbeat.h"
#include "core/protocol/messages/join_group.h"
#include "core/protocol/messages/leave_group.h"
#include "core/protocol/messages/metadata.h"
#include "core/protocol/messages/offset_commit.h"
#include "core/protocol/messages/offset_fetch.h"
#include "core/protocol/messages/produce.h"
#include "core/protocol/messages/sync_group.h"
#include "core/protocol/messages/update_features.h"
#include "tests/broker/fixture.h"

namespace squall::broker {
namespace {

using protocol::ErrorCode;
using namespace protocol;  // NOLINT: the messages are what these tests are about

struct GroupRequests : BrokerTest {
  static void create(Caller& caller, const std::string& name) {
    CreateTopicsRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = name;
    topic.num_partitions = 3;
    topic.replication_factor = 1;
    const auto response = caller.ask<CreateTopicsResponse>(request, 7);
    ASSERT_TRUE(response && response->topics.at(0).error_code == 0);
  }
  // Until the coordinator has been made and has loaded the group.
  static void find_coordinator(Caller& caller) {
    FindCoordinatorRequest request;
    request.coordinator_keys = {"billing"};
    const auto response = caller.ask<FindCoordinatorResponse>(request, 6);
    ASSERT_TRUE(response && response->coordinators.size() == 1);
    EXPECT_EQ(response->coordinators[0].error_code, 0);
    EXPECT_EQ(response->coordinators[0].host, "broker");
    while (commit(caller, "", -1, 0) == ErrorCode::coordinator_load_in_progress) {
      caller.world().sleep_until(caller.world().now() + 10ms);
    }
  }
  static ErrorCode commit(Caller& caller, const std::string& member, std::int32_t generation, std::int64_t offset,
                          const std::string& topic = "orders") {
    OffsetCommitRequest request;
    request.group_id = "billing";
    request.member_id = member;
    request.generation_id_or_member_epoch = generation;
    request.topics.push_back({topic, {}, {{0, offset, -1, "so far"}}});
    const auto response = caller.ask<OffsetCommitResponse>(request, 9);
    EXPECT_TRUE(response.has_value());
    return response ? static_cast<ErrorCode>(response->topics.at(0).partitions.at(0).error_code)
                    : ErrorCode::unknown_server_error;
  }
  static std::int64_t committed(Caller& caller) {
    OffsetFetchRequest request;
    request.group_id = "billing";
    request.topics->push_back({"orders", {0}});
    const auto response = caller.ask<OffsetFetchResponse>(request, 7);
    EXPECT_TRUE(response && response->error_code == 0);
    return response ? response->topics.at(0).partitions.at(0).committed_offset : -2;
  }
};

TEST_F(GroupRequests, AMemberJoinsWorksCommitsAndLeaves) {
  start({{"group.initial.rebalance.delay.ms", "100"}});
  talk([](Caller& caller) {
    create(caller, "orders");
    find_coordinator(caller);
    JoinGroupRequest join;
    join.group_id = "billing";
    join.session_timeout_ms = join.rebalance_timeout_ms = 10'000;
    join.protocol_type = "consumer";
    join.protocols.push_back({"range", {}});
    auto joined = caller.ask<JoinGroupResponse>(join, 9);
    ASSERT_TRUE(joined && joined->error_code == to_wire(ErrorCode::member_id_required));
    join.member_id = joined->member_id;
    joined = caller.ask<JoinGroupResponse>(join, 5);
    ASSERT_TRUE(joined && joined->error_code == 0);
    EXPECT_EQ(joined->leader, join.member_id);
    SyncGroupRequest sync;
    sync.group_id = "billing";
    sync.generation_id = joined->generation_id;
    sync.member_id = join.member_id;
    sync.assignments.push_back({join.member_id, {1, 2, 3}});
    const auto synced = caller.ask<SyncGroupResponse>(sync, 5);
    ASSERT_TRUE(synced && synced->error_code == 0);
    EXPECT_EQ(synced->assignment, (ByteBuffer{1, 2, 3}));
    EXPECT_EQ(commit(caller, join.member_id, joined->generation_id, 42), ErrorCode::none);
    EXPECT_EQ(commit(caller, join.member_id, joined->generation_id, 42, "nothing"), ErrorCode::unknown_topic_or_partition);
    EXPECT_EQ(committed(caller), 42);
    LeaveGroupRequest leave;
    leave.group_id = "billing";
    leave.member_id = join.member_id;
    EXPECT_EQ(caller.ask<LeaveGroupResponse>(leave, 1)->error_code, 0);
    HeartbeatRequest heartbeat;
    heartbeat.group_id = "billing";
    heartbeat.member_id = join.member_id;
    EXPECT_EQ(caller.ask<HeartbeatResponse>(heartbeat, 4)->error_code, to_wire(ErrorCode::unknown_member_id));
  });
}

TEST_F(GroupRequests, Kip848AMemberSubscribesByARegularExpression) {
  start();
  talk([](Caller& caller) {
    create(caller, "orders");
    create(caller, "other");
    find_coordinator(caller);
    ConsumerGroupHeartbeatRequest request;
    request.group_id = "billing";
    request.member_id = "m";
    request.rebalance_timeout_ms = 10'000;
    request.subscribed_topic_regex = "or(ders|chids)|__.*";
    request.topic_partitions.emplace();
    const auto joined = caller.ask<ConsumerGroupHeartbeatResponse>(request, 1);
    ASSERT_TRUE(joined && joined->error_code == 0 && joined->assignment);
    ASSERT_EQ(joined->assignment->topic_partitions.size(), 1U);
    EXPECT_EQ(joined->assignment->topic_partitions[0].partitions.size(), 3U);
    create(caller, "orchids");
    create(caller, "__mirror_copy_AAAAAAAAAAAAAAAAAAAAew");
    ConsumerGroupHeartbeatRequest next;
    next.group_id = "billing";
    next.member_id = "m";
    next.member_epoch = joined->member_epoch;
    const auto told = caller.ask<ConsumerGroupHeartbeatResponse>(next, 1);
    ASSERT_TRUE(told && told->assignment);
    EXPECT_EQ(told->assignment->topic_partitions.size(), 2U);
    ConsumerGroupDescribeRequest describe;
    describe.group_ids = {"billing"};
    const auto described = caller.ask<ConsumerGroupDescribeResponse>(describe, 1);
    ASSERT_TRUE(described && described->groups.size() == 1);
    EXPECT_EQ(described->groups[0].group_state, "Stable");
    EXPECT_EQ(described->groups[0].members.at(0).member_type, 1);
    request.subscribed_topic_regex = "or(ders";
    request.member_id = "n";
    EXPECT_EQ(caller.ask<ConsumerGroupHeartbeatResponse>(request, 1)->error_code,
              to_wire(ErrorCode::invalid_regular_expression));
  });
}

TEST_F(GroupRequests, Kip848WithoutGroupVersionTheConsumerProtocolIsRefused) {
  start();
  talk([](Caller& caller) {
    find_coordinator(caller);
    ApiVersionsRequest versions;
    versions.client_software_name = versions.client_software_version = "test";
    const auto told = caller.ask<ApiVersionsResponse>(versions, 3);
    ASSERT_TRUE(told.has_value());
    const auto level = std::ranges::find(told->finalized_features, "group.version",
                                         [](const auto& feature) { return std::string_view{feature.name}; });
    ASSERT_NE(level, told->finalized_features.end());
    EXPECT_EQ(level->max_version_level, 1);

    UpdateFeaturesRequest off;
    off.feature_updates.push_back({.feature = "group.version", .max_version_level = 0, .upgrade_type = 2});
    const auto updated = caller.ask<UpdateFeaturesResponse>(off, 1);
    ASSERT_TRUE(updated && updated->error_code == 0);
    caller.world().sleep_until(caller.world().now() + 1s);
    ConsumerGroupHeartbeatRequest request;
    request.group_id = "billing";
    request.member_id = "m";
    request.rebalance_timeout_ms = 10'000;
    request.subscribed_topic_names = {"orders"};
    request.topic_partitions.emplace();
    const auto refused = caller.ask<ConsumerGroupHeartbeatResponse>(request, 1);
    ASSERT_TRUE(refused.has_value());
    EXPECT_EQ(refused->error_code, to_wire(ErrorCode::unsupported_version));
  });
}

TEST_F(GroupRequests, Kip848WhoIsOutIsToldSoWhenItAsksForOffsets) {
  start();
  talk([](Caller& caller) {
    create(caller, "orders");
    find_coordinator(caller);
    ConsumerGroupHeartbeatRequest join;
    join.group_id = "billing";
    join.member_id = "m";
    join.rebalance_timeout_ms = 10'000;
    join.subscribed_topic_names = {"orders"};
    join.topic_partitions.emplace();
    const auto joined = caller.ask<ConsumerGroupHeartbeatResponse>(join, 1);
    ASSERT_TRUE(joined && joined->error_code == 0);
    const auto fetch_as = [&](const std::string& member, std::int32_t epoch) {
      OffsetFetchRequest request;
      auto& group = request.groups.emplace_back();
      group.group_id = "billing";
      group.member_id = member;
      group.member_epoch = epoch;
      const auto response = caller.ask<OffsetFetchResponse>(request, 9);
      EXPECT_TRUE(response && response->groups.size() == 1);
      return response ? static_cast<ErrorCode>(response->groups.at(0).error_code) : ErrorCode::unknown_server_error;
    };
    EXPECT_EQ(fetch_as("m", joined->member_epoch), ErrorCode::none);
    EXPECT_EQ(fetch_as("m", joined->member_epoch - 1), ErrorCode::stale_member_epoch);
    EXPECT_EQ(fetch_as("n", joined->member_epoch), ErrorCode::unknown_member_id);
  });
}

TEST_F(GroupRequests, WhatWasCommittedIsThereAfterACrash) {
  start();
  talk([](Caller& caller) {
    create(caller, "orders");
    find_coordinator(caller);
    ASSERT_EQ(commit(caller, "", -1, 42), ErrorCode::none);
  });
  broker_node->crash();
  start();
  talk([](Caller& caller) {
    OffsetFetchRequest request;
    request.group_id = "billing";
    while (caller.ask<OffsetFetchResponse>(request, 7)->error_code == to_wire(ErrorCode::coordinator_load_in_progress)) {
      caller.world().sleep_until(caller.world().now() + 10ms);
    }
    EXPECT_EQ(committed(caller), 42);
  });
}

TEST_F(GroupRequests, ATopicThatIsDeletedTakesItsOffsetsAlong) {
  start();
  talk([](Caller& caller) {
    create(caller, "orders");
    find_coordinator(caller);
    ASSERT_EQ(commit(caller, "", -1, 42), ErrorCode::none);
    DeleteTopicsRequest request;
    request.topics.push_back({"orders", {}});
    request.timeout_ms = 1000;
    ASSERT_EQ(caller.ask<DeleteTopicsResponse>(request, 6)->responses.at(0).error_code, 0);
    create(caller, "orders");
    caller.world().sleep_until(caller.world().now() + 100ms);
    EXPECT_EQ(committed(caller), -1);
  });
}

TEST_F(GroupRequests, StoppingBrokerClosesIdleConnectionsWhileCoordinatorWaitsForDisk) {
  start({{"controlled.shutdown.enable", "false"}, {"log.flush.interval.messages", "1"}});
  talk([this](Caller& caller) {
    create(caller, "orders");
    find_coordinator(caller);
    Caller idle{caller.world(), "broker"};
    ASSERT_TRUE(idle.ask<MetadataResponse>(MetadataRequest{}, 9).has_value());

    (void)broker_node->disks().front()->stall(20s);
    OffsetCommitRequest request;
    request.group_id = "billing";
    request.generation_id_or_member_epoch = -1;
    request.topics.push_back({"orders", {}, {{0, 1, -1, ""}}});
    caller.send(caller.frame(request, 9));
    caller.world().sleep_until(caller.world().now() + 100ms);
    broker_node->request_stop();
    caller.world().sleep_until(caller.world().now() + 100ms);

    EXPECT_FALSE(idle.ask<MetadataResponse>(MetadataRequest{}, 9).has_value());
  });
}

TEST_F(GroupRequests, NobodyElseWritesToTheOffsetsTopic) {
  start({{"offsets.topic.num.partitions", "7"}});
  talk([](Caller& caller) {
    MetadataRequest wanted;
    wanted.topics.emplace().emplace_back().name = "__consumer_offsets";
    wanted.allow_auto_topic_creation = true;
    const auto metadata = caller.ask<MetadataResponse>(wanted, 9);
    ASSERT_TRUE(metadata && metadata->topics.size() == 1);
    EXPECT_EQ(metadata->topics[0].partitions.size(), 7U) << "as the coordinators want it, whoever asks first";
    EXPECT_TRUE(metadata->topics[0].is_internal);
    const ByteBuffer batch = batch_of(1);
    ProduceRequest request;
    request.acks = 1;
    auto& data = request.topic_data.emplace_back();
    data.name = "__consumer_offsets";
    data.partition_data.push_back({0, Records::of(batch)});
    const auto response = caller.ask<ProduceResponse>(request, 9);
    ASSERT_TRUE(response.has_value());
    EXPECT_EQ(response->responses[0].partition_responses[0].error_code, to_wire(ErrorCode::invalid_topic_exception));
  });
}

}  // namespace
}  // namespace squall::broker
