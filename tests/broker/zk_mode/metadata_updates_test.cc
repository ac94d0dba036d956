#include "broker/zk_mode/metadata_updates.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "core/protocol/messages/create_partitions.h"
#include "raft/controller/topics.h"
#include "raft/metadata/metadata_image.h"
#include "tests/raft/controller/fixture.h"

namespace squall::broker {
namespace {

using protocol::LeaderAndIsrRequest;
using protocol::UpdateMetadataRequest;
using raft::MetadataImage;

const Uuid orders{0x4000, 0x8000'0000'0000'0001U};

UpdateMetadataRequest::UpdateMetadataPartitionState partition(std::int32_t index, std::int32_t leader, std::int32_t epoch,
                                                              std::int32_t partition_epoch) {
  UpdateMetadataRequest::UpdateMetadataPartitionState state;
  state.partition_index = index;
  state.leader = leader;
  state.leader_epoch = epoch;
  state.zk_version = partition_epoch;
  state.isr = {leader};
  state.replicas = {0, 1};
  return state;
}

UpdateMetadataRequest update(std::vector<UpdateMetadataRequest::UpdateMetadataPartitionState> partitions) {
  UpdateMetadataRequest request;
  for (const std::int32_t id : {0, 1}) {
    auto& broker = request.live_brokers.emplace_back();
    broker.id = id;
    broker.rack = std::nullopt;
    broker.endpoints.push_back({9092, "b" + std::to_string(id), "PLAINTEXT", 0});
  }
  if (partitions.empty()) return request;
  auto& topic = request.topic_states.emplace_back();
  topic.topic_name = "orders";
  topic.topic_id = orders;
  topic.partition_states = std::move(partitions);
  return request;
}

ImageUpdate apply(const MetadataImage& image, const UpdateMetadataRequest& request, NodeId self = NodeId{2}) {
  return updated(image, records_of(image, request, self));
}

TEST(MetadataUpdates, MakeTheImageThatARecordLogWouldMake) {
  const ImageUpdate first = apply({}, update({partition(0, 1, 3, 5), partition(1, 0, 0, 0)}));
  EXPECT_EQ(first.change.topics, std::vector<std::string>{"orders"});
  EXPECT_TRUE(first.change.brokers);
  EXPECT_EQ(first.image->find("orders")->partition(0)->leader, NodeId{1});
  EXPECT_EQ(first.image->find("orders")->partition(0)->partition_epoch, 5);
  EXPECT_TRUE(first.image->is_active(NodeId{1}));
  EXPECT_EQ(wrong_with(*first.image), std::nullopt);

  UpdateMetadataRequest without_one = update({});
  without_one.live_brokers.pop_back();
  const ImageUpdate second = apply(*first.image, without_one);
  EXPECT_EQ(second.image->brokers.get(NodeId{1}), nullptr);
  EXPECT_TRUE(second.change.topics.empty());
}

TEST(MetadataUpdates, OfTwoThatMeetTheNewerWins) {
  const ImageUpdate first = apply({}, update({partition(0, 1, 3, 5)}));
  const ImageUpdate older = apply(*first.image, update({partition(0, 0, 2, 9)}));
  EXPECT_EQ(older.image->find("orders")->partition(0)->leader, NodeId{1});

  LeaderAndIsrRequest roles;
  auto& topic = roles.topic_states.emplace_back();
  topic.topic_name = "orders";
  topic.topic_id = orders;
  auto& told = topic.partition_states.emplace_back();
  told.leader = 0;
  told.leader_epoch = 4;
  told.partition_epoch = 6;
  told.isr = {0};
  told.replicas = {0, 1};
  told.leader_recovery_state = 1;
  const ImageUpdate newer = updated(*first.image, records_of(*first.image, roles, NodeId{2}));
  EXPECT_EQ(newer.image->find("orders")->partition(0)->leader, NodeId{0});
  EXPECT_EQ(newer.image->find("orders")->partition(0)->recovery, raft::LeaderRecovery::recovering);
  EXPECT_TRUE(records_of(*newer.image, update({partition(0, 0, 4, 6)}), NodeId{2}).empty()) << "UpdateMetadata says the same";
}

// Broker 0 is alone in the ISR and leads in epoch 4, while broker 1 is being added.
ImageUpdate apply_reassignment(const MetadataImage& image, std::int32_t partition_epoch) {
  LeaderAndIsrRequest roles;
  auto& topic = roles.topic_states.emplace_back();
  topic.topic_name = "orders";
  topic.topic_id = orders;
  auto& state = topic.partition_states.emplace_back();
  state.leader = 0;
  state.leader_epoch = 4;
  state.partition_epoch = partition_epoch;
  state.isr = {0};
  state.replicas = {0, 1};
  state.adding_replicas = {1};
  state.leader_recovery_state = 1;
  return updated(image, records_of(image, roles, NodeId{0}));
}

TEST(MetadataUpdates, LeaderAndIsrCompletesTheStateThatAnUpdateMetadataAnnounced) {
  const ImageUpdate announced = apply({}, update({partition(0, 0, 4, 6)}));
  EXPECT_TRUE(apply_reassignment(*announced.image, 5).change.topics.empty()) << "an older state adds nothing";
  const ImageUpdate completed = apply_reassignment(*announced.image, 6);
  const raft::PartitionImage& state = *completed.image->find("orders")->partition(0);
  EXPECT_EQ(state.recovery, raft::LeaderRecovery::recovering);
  EXPECT_TRUE(state.adding_replicas().contains(NodeId{1}));
  EXPECT_TRUE(apply_reassignment(*completed.image, 6).change.topics.empty()) << "a repeated request changes nothing";
}

TEST(MetadataUpdates, ReassignmentOutlastsAnIsrChange) {
  const ImageUpdate started = apply_reassignment({}, 6);
  const ImageUpdate changed = apply(*started.image, update({partition(0, 0, 4, 7)}));
  const raft::PartitionImage& state = *changed.image->find("orders")->partition(0);
  EXPECT_EQ(state.partition_epoch, 7);
  EXPECT_EQ(state.recovery, raft::LeaderRecovery::recovered);
  EXPECT_TRUE(state.adding_replicas().contains(NodeId{1}));
  const ImageUpdate ended = apply(*changed.image, update({partition(0, 0, 5, 8)}));
  EXPECT_FALSE(ended.image->find("orders")->partition(0)->is_reassigning());
}

TEST(MetadataUpdates, APartitionMayBeKnownBeforeThoseInFrontOfIt) {
  const ImageUpdate first = apply({}, update({partition(2, 1, 0, 0)}));
  ASSERT_EQ(first.image->find("orders")->partitions.size(), 3U);
  EXPECT_EQ(first.image->find("orders")->partition(0)->leader, no_node);
  const ImageUpdate second = apply(*first.image, update({partition(0, 0, 0, 0)}));
  EXPECT_EQ(second.image->find("orders")->partition(0)->leader, NodeId{0});
}

TEST(MetadataUpdates, TopicGrowsWhileItsFirstPartitionIsUnknown) {
  const ImageUpdate known = apply({}, update({partition(1, 1, 0, 0)}));
  const raft::ControllerSettings settings;
  const raft::TestSchema schema;
  Random random{1};
  protocol::CreatePartitionsRequest request;
  request.topics.push_back({.name = "orders", .count = 3, .assignments = std::nullopt});
  const auto decision = raft::decide_create_partitions({*known.image, settings, schema, random}, request);
  ASSERT_EQ(decision.records.size(), 1U);
  EXPECT_EQ(std::get<protocol::PartitionRecord>(decision.records[0]).replicas.size(), 2U);
}

TEST(MetadataUpdates, ATopicThatIsBeingDeletedIsGone) {
  const ImageUpdate first = apply({}, update({partition(0, 1, 3, 5)}));
  const ImageUpdate gone = apply(*first.image, update({partition(0, -2, 0, 0)}));
  EXPECT_EQ(gone.image->find("orders"), nullptr);
  EXPECT_EQ(apply(*gone.image, update({partition(0, -2, 0, 0)})).image->topics.size(), 0U) << "said twice";
}

TEST(MetadataUpdates, AFullOneEndsWhatItDoesNotNameUnlessThereIsAReplicaHere) {
  const ImageUpdate first = apply({}, update({partition(0, 1, 3, 5)}));
  UpdateMetadataRequest full = update({});
  full.type = full_update;
  EXPECT_EQ(apply(*first.image, full, NodeId{2}).image->find("orders"), nullptr);
  EXPECT_NE(apply(*first.image, full, NodeId{1}).image->find("orders"), nullptr);
}

struct Mistake {
  std::string_view what;
  std::function<void(UpdateMetadataRequest&)> make;
};

TEST(MetadataUpdates, WhatNoControllerCanMeanIsNotSound) {
  const MetadataImage known = *apply({}, update({partition(0, 1, 3, 5)})).image;
  const auto topic = [](UpdateMetadataRequest& request) -> auto& { return request.topic_states.front(); };
  const auto first = [](UpdateMetadataRequest& request) -> auto& {
    return request.topic_states.front().partition_states.front();
  };
  const std::vector<Mistake> mistakes{
      {"a topic twice", [&](auto& request) { request.topic_states.push_back(topic(request)); }},
      {"two topics of one id",
       [&](auto& request) {
         topic(request).topic_id = Uuid{1, 2};
         request.topic_states.push_back(topic(request));
         request.topic_states.back().topic_name = "bills";
       }},
      {"a topic that has another name", [&](auto& request) { topic(request).topic_name = "bills"; }},
      {"a topic without an id", [&](auto& request) { topic(request).topic_id = {}; }},
      {"a name that leads elsewhere",
       [&](auto& request) {
         topic(request).topic_name = "../orders";
         topic(request).topic_id = Uuid{1, 2};
       }},
      {"a partition before the first", [&](auto& request) { first(request).partition_index = -1; }},
      {"the last partition there can be", [&](auto& request) { first(request).partition_index = INT32_MAX; }},
      {"an election that changed nothing", [&](auto& request) { first(request).zk_version = 5; }},
  };
  for (const Mistake& mistake : mistakes) {
    UpdateMetadataRequest request = update({partition(0, 0, 4, 6)});
    EXPECT_TRUE(is_sound(known, request));
    mistake.make(request);
    EXPECT_FALSE(is_sound(known, request)) << mistake.what;
  }
  EXPECT_FALSE(is_sound(known, update({partition(0, 0, 3, 6)}))) << "another leader in the same epoch";
  EXPECT_TRUE(is_sound(known, update({partition(0, 0, 2, 9)}))) << "it comes late";
  EXPECT_TRUE(is_sound(known, update({partition(0, -2, 0, 0)}))) << "the topic is being deleted";
}

TEST(MetadataUpdates, ReplicasOfATopicAreStoppedOnce) {
  protocol::StopReplicaRequest request;
  request.topic_states.emplace_back().topic_name = "orders";
  EXPECT_TRUE(is_sound({}, request));
  request.topic_states.emplace_back().topic_name = "orders";
  EXPECT_FALSE(is_sound({}, request));
}

}  // namespace
}  // namespace squall::broker
