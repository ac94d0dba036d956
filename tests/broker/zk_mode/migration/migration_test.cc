// The core of the migration from ZooKeeper mode, by plain calls.
#include <algorithm>

#include "broker/zookeeper/controller/znodes.h"
#include "core/protocol/messages/allocate_producer_ids.h"
#include "core/protocol/messages/create_topics.h"
#include "core/protocol/messages/delete_topics.h"
#include "tests/broker/zk_mode/migration/quorum_model.h"

namespace squall::broker {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;

const zookeeper::Nodes all_three{NodeId{0}, NodeId{1}, NodeId{2}};

std::int16_t create_topic(QuorumModel& model, const std::string& name, std::int32_t partitions = 2) {
  protocol::CreateTopicsRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = name;
  topic.num_partitions = partitions;
  topic.replication_factor = 3;
  return model.quorum.submit(request).topics.front().error_code;
}

void delete_topic(QuorumModel& model, const std::string& name) {
  protocol::DeleteTopicsRequest request;
  request.topics.push_back({.name = name, .topic_id = {}});
  static_cast<void>(model.quorum.submit(request));
}

std::int16_t allocate_producer_ids(QuorumModel& model, std::int32_t broker) {
  protocol::AllocateProducerIdsRequest request;
  request.broker_id = broker;
  request.broker_epoch = model.quorum.epoch_of(broker);
  return model.quorum.submit(request).error_code;
}

TEST(Migration, MirrorsAProducerIdBlockThoughNothingElseChanges) {
  QuorumModel model{1, 3};
  model.create_znode_topic("orders", {all_three});
  model.register_in_quorum(3);
  QuorumModel::Node& node = *model.nodes[0];
  model.elect(node);
  model.settle();
  ASSERT_EQ(allocate_producer_ids(model, 0), 0);
  model.publish(node);
  EXPECT_FALSE(node.core.is_up_to_date()) << "after a rollback, a broker would get the same block";
  model.settle();
  EXPECT_TRUE(node.core.is_up_to_date());
  model.expect_mirrored();
}

TEST(Migration, WaitsForEveryBrokerThenCopiesAndMirrors) {
  QuorumModel model{1, 3};
  model.create_znode_topic("orders", {all_three, {NodeId{1}, NodeId{2}}});
  model.elect(*model.nodes[0]);
  model.register_in_quorum(2);
  model.settle();
  EXPECT_EQ(model.phases.back(), "waits");
  EXPECT_THAT(model.why, EndsWith(": 2"));
  EXPECT_EQ(model.quorum.controller.image()->topics.size(), 0U);

  model.phases.clear();
  model.register_in_quorum(3);
  model.settle();
  EXPECT_THAT(model.phases, ElementsAre("claimed", "copied", "mirrored"));
  const auto orders = model.quorum.controller.image()->find("orders");
  ASSERT_NE(orders, nullptr);
  EXPECT_EQ(orders->partitions[1].leader, NodeId{1});
  EXPECT_EQ(orders->partitions[1].leader_epoch, LeaderEpoch{0}) << "nobody needs to hear of another leader";
  model.expect_mirrored();
  const auto& controller = *model.tree.find(std::string{zookeeper::controller_path});
  EXPECT_EQ(zookeeper::decode_controller(*controller.data), NodeId{3000});
  EXPECT_EQ(controller.stat.ephemeral_owner, zookeeper::no_session);
  EXPECT_EQ(model.told.size(), 9U) << "each broker hears of everything, of its roles, and of who is there";
}

TEST(Migration, WhileItWaitsForABrokerThatIsDownItReadsNoTopicTwice) {
  QuorumModel model{1, 3};
  model.create_znode_topic("orders", {all_three, {NodeId{1}, NodeId{7}}});
  model.register_in_quorum(3);
  model.elect(*model.nodes[0]);
  model.settle();
  EXPECT_THAT(model.phases, ElementsAre("waits"));
  EXPECT_THAT(model.why, EndsWith(": 7"));
  const std::size_t brokers_and_their_list = 4;
  const std::size_t before = model.served;
  model.publish(*model.nodes[0]);
  while (model.serve(*model.nodes[0]) || model.deliver(*model.nodes[0])) {
  }
  EXPECT_EQ(model.served - before, brokers_and_their_list);
  EXPECT_THAT(model.phases, ElementsAre("waits")) << "nothing new";

  for (const PartitionIndex index : {PartitionIndex{0}, PartitionIndex{1}}) {
    model.tree.remove(zookeeper::state_path("orders", index));
    model.tree.remove(zookeeper::partition_path("orders", index));
  }
  model.tree.remove(zookeeper::partitions_path("orders"));
  model.tree.remove(zookeeper::topic_path("orders"));
  model.settle();
  EXPECT_THAT(model.phases, Contains("mirrored")) << "nobody needs the broker any more";
}

TEST(Migration, DoesNotWaitForFencedBrokersAfterAnInterruptedClaim) {
  QuorumModel model{1, 3};
  model.create_znode_topic("orders", {all_three});
  model.register_in_quorum(3);
  QuorumModel::Node& node = *model.nodes[0];
  model.elect(node);
  while (model.phases.empty()) ASSERT_TRUE(model.serve(node) || model.deliver(node));
  ASSERT_THAT(model.phases, ElementsAre("claimed"));

  model.quorum.fence(2);
  model.elect(node);
  model.settle();
  EXPECT_THAT(model.phases, Contains("mirrored"));
  model.expect_mirrored();
}

TEST(Migration, WaitsForAFencedBrokerBeforeTheFirstClaim) {
  QuorumModel model{1, 3};
  model.create_znode_topic("orders", {all_three});
  model.register_in_quorum(3);
  model.quorum.fence(2);
  model.elect(*model.nodes[0]);
  model.settle();
  EXPECT_THAT(model.phases, ElementsAre("waits"));
}

TEST(Migration, ContinuesInANewSessionWithoutANewImage) {
  QuorumModel model{1, 3};
  model.create_znode_topic("orders", {all_three});
  model.register_in_quorum(3);
  QuorumModel::Node& node = *model.nodes[0];
  model.elect(node);
  model.open_session(node);
  while (model.serve(node) || model.deliver(node)) {
  }
  EXPECT_THAT(model.phases, Contains("claimed"));
}

bool was_sent_request(const QuorumModel& model, NodeId broker) {
  return std::ranges::any_of(model.told, [broker](const auto& request) { return request.broker == broker; });
}

TEST(Migration, RestartedBrokerGetsNoRolesUntilTheQuorumRegistersIt) {
  QuorumModel model{1, 3};
  model.create_znode_topic("orders", {all_three});
  model.register_in_quorum(3);
  model.elect(*model.nodes[0]);
  model.settle();

  model.told.clear();
  const Uuid restarted{2000, 1};
  model.replace_broker_znode(0, restarted);
  model.settle();
  ASSERT_EQ(model.state("orders")->leader, NodeId{0});
  EXPECT_FALSE(was_sent_request(model, NodeId{0})) << "it would lead with a log that may have lost records";

  model.quorum.pass(std::chrono::minutes{1});
  model.quorum.heartbeat(1);
  model.quorum.heartbeat(2);
  model.register_incarnation(0, restarted);
  model.settle();
  EXPECT_EQ(model.state("orders")->leader, NodeId{1});
  EXPECT_TRUE(was_sent_request(model, NodeId{0}));
}

// A broker starts to lead on the first request that names it the leader, and UpdateMetadata has no recovery state.
TEST(Migration, UncleanLeaderGetsItsRecoveryStateBeforeTheFullMetadata) {
  QuorumModel model{1, 3};
  model.create_znode_topic("orders", {all_three, all_three});
  model.tree.put(zookeeper::state_path("orders", PartitionIndex{1}),
                 zookeeper::encode_state({.leader = NodeId{2},
                                          .leader_epoch = LeaderEpoch{3},
                                          .recovery = zookeeper::LeaderRecovery::recovering,
                                          .in_sync = {NodeId{2}}}));
  model.register_in_quorum(3);
  model.elect(*model.nodes[0]);
  model.settle();
  const auto first_to = [&](std::int32_t broker) {
    const auto first = std::ranges::find(model.told, NodeId{broker}, &zookeeper::ControlRequest::broker);
    return first == model.told.end() ? nullptr : first->body.get();
  };
  EXPECT_NE(std::get_if<protocol::UpdateMetadataRequest>(first_to(0)), nullptr);
  const auto* const role = std::get_if<protocol::LeaderAndIsrRequest>(first_to(2));
  ASSERT_NE(role, nullptr);
  EXPECT_EQ(role->type, 0) << "the broker would remove its other replicas after a full request";
  const auto& partitions = role->topic_states.at(0).partition_states;
  ASSERT_EQ(partitions.size(), 1U);
  EXPECT_EQ(partitions[0].partition_index, 1);
  EXPECT_EQ(partitions[0].leader_recovery_state, 1);
}

TEST(Migration, CopyRemovesABrokerThatRestartedWhileThereWasNoController) {
  QuorumModel model{1, 3};
  model.create_znode_topic("orders", {all_three, {NodeId{1}, NodeId{0}}, {NodeId{1}, NodeId{2}}});
  model.register_in_quorum(3);
  model.replace_broker_znode(0, Uuid{2000, 1});
  model.elect(*model.nodes[0]);
  model.settle();
  model.expect_mirrored();
  EXPECT_EQ(model.state("orders", 0)->leader, NodeId{1});
  EXPECT_THAT(model.state("orders", 0)->in_sync, ElementsAre(NodeId{1}, NodeId{2}));
  EXPECT_THAT(model.state("orders", 1)->in_sync, ElementsAre(NodeId{1}));
  EXPECT_EQ(model.state("orders", 2)->partition_epoch, 0) << "the broker has no replica of it";
}

TEST(Migration, IsNotUpToDateWhileAMirroredStateHidesARestart) {
  QuorumModel model{1, 3};
  model.create_znode_topic("orders", {all_three});
  model.register_in_quorum(3);
  QuorumModel::Node& node = *model.nodes[0];
  model.elect(node);
  model.settle();
  model.replace_broker_znode(1, Uuid{2000, 1});
  model.settle();
  EXPECT_TRUE(node.core.is_up_to_date()) << "the broker's znode is newer than the state";

  model.quorum.fence(0);
  model.settle();
  ASSERT_EQ(model.state("orders")->leader, NodeId{1});
  EXPECT_FALSE(node.core.is_up_to_date());

  model.phases.clear();
  model.elect(node);
  model.settle();
  EXPECT_THAT(model.phases, ElementsAre("ended", "claimed"));

  model.quorum.fence(1);
  model.settle();
  EXPECT_EQ(model.state("orders")->leader, NodeId{2});
  EXPECT_THAT(model.phases, Contains("mirrored"));
  EXPECT_TRUE(node.core.is_up_to_date());
}

TEST(Migration, ACopyThatIsRefusedIsToldOnceWithItsRemedy) {
  QuorumModel model{1, 3};
  model.create_znode_topic("orders", {all_three});
  model.register_in_quorum(3);
  ASSERT_EQ(create_topic(model, "orders"), 0);
  model.elect(*model.nodes[0]);
  model.settle();
  EXPECT_THAT(model.phases, ElementsAre("claimed", "refused"));
  EXPECT_THAT(model.why, AllOf(HasSubstr("'orders'"), HasSubstr("reformat the controllers")));
}

TEST(Migration, LeadersThatAreGoneAreReplacedWhenTheZnodesAreCopied) {
  QuorumModel model{1, 3};
  model.create_znode_topic("orders", {{NodeId{5}, NodeId{1}}, {NodeId{5}}});
  model.register_in_quorum(6);
  model.quorum.fence(5);
  model.elect(*model.nodes[0]);
  model.settle();
  const auto orders = model.quorum.controller.image()->find("orders");
  ASSERT_NE(orders, nullptr);
  EXPECT_EQ(orders->partitions[0].leader, NodeId{1});
  EXPECT_EQ(orders->partitions[0].leader_epoch, LeaderEpoch{1});
  EXPECT_EQ(orders->partitions[1].leader, no_node);
  EXPECT_TRUE(orders->partitions[1].in_sync_replicas.contains(NodeId{5})) << "it alone has what was committed";
  model.expect_mirrored();
}

TEST(Migration, MirrorsANewTopicWhoseFirstPartitionHasNoActiveReplica) {
  QuorumModel model{1, 3};
  model.create_znode_topic("orders", {zookeeper::Nodes{NodeId{3}}, zookeeper::Nodes{NodeId{1}}});
  for (const PartitionIndex index : {PartitionIndex{0}, PartitionIndex{1}}) {
    model.tree.remove(zookeeper::state_path("orders", index));
    model.tree.remove(zookeeper::partition_path("orders", index));
  }
  model.tree.remove(zookeeper::partitions_path("orders"));
  model.register_in_quorum(4);
  model.quorum.fence(3);
  QuorumModel::Node& node = *model.nodes[0];
  model.elect(node);
  for (int step = 0; step < 1000 && (model.serve(node) || model.deliver(node));) ++step;
  model.publish(node);
  for (int step = 0; step < 1000 && (model.serve(node) || model.deliver(node));) ++step;
  ASSERT_THAT(model.phases, Contains("mirrored"));
  EXPECT_EQ(model.state("orders", 1)->leader, NodeId{1});

  model.quorum.heartbeat(3);
  model.settle();
  model.expect_mirrored();
}

TEST(Migration, DynamicBrokerSettingsAreCopiedAndMirrored) {
  QuorumModel model{2, 3};
  model.create_znode_topic("orders", {all_three});
  const std::string path = zookeeper::child_path(zookeeper::broker_configs_path, zookeeper::default_entity);
  const zookeeper::ConfigMap config{{"min.insync.replicas", "2"}};
  model.tree.create(path, zookeeper::encode_config(config));
  model.register_in_quorum(3);
  model.elect(*model.nodes[0]);
  model.settle();
  EXPECT_EQ(model.quorum.controller.image()->config_of(raft::ConfigResource::broker, ""), config);

  model.tree.remove(path);
  model.elect(*model.nodes[1]);
  model.settle();
  ASSERT_NE(model.tree.find(path), nullptr);
  EXPECT_EQ(zookeeper::decode_config(*model.tree.find(path)->data), config);
}

TEST(Migration, ATopicThatWasToBeDeletedGoesWithTheTakeOver) {
  QuorumModel model{1, 3};
  model.create_znode_topic("old", {all_three});
  model.create_znode_topic("orders", {all_three});
  const std::string mark = zookeeper::child_path(zookeeper::delete_topics_path, "old");
  model.tree.create(mark, std::nullopt);
  model.register_in_quorum(3);
  model.elect(*model.nodes[0]);
  model.settle();
  EXPECT_EQ(model.quorum.controller.image()->find("old"), nullptr);
  EXPECT_EQ(model.tree.find(mark), nullptr);
  EXPECT_EQ(model.tree.find(zookeeper::child_path(zookeeper::topic_configs_path, "old")), nullptr);
  model.expect_mirrored();
}

TEST(Migration, ABrokersControllerThatIsBackFindsVersionsThatArePartitionEpochs) {
  QuorumModel model{1, 3};
  model.create_znode_topic("orders", {all_three});
  model.register_in_quorum(3);
  model.elect(*model.nodes[0]);
  model.settle();
  // Three changes, one look.
  model.quorum.fence(0);
  model.quorum.heartbeat(0);
  model.quorum.fence(1);
  model.settle();
  EXPECT_GE(model.state("orders")->partition_epoch, 2);
  model.expect_mirrored();
}

TEST(Migration, WhoStopsKnowsThatAPartOfAStateIsToBeWrittenStill) {
  QuorumModel model{1, 3};
  model.create_znode_topic("orders", {zookeeper::Nodes{NodeId{0}}});
  model.register_in_quorum(3);
  model.elect(*model.nodes[0]);
  model.settle();
  EXPECT_TRUE(model.nodes[0]->core.is_up_to_date());
  for (int i = 0; i < 150; ++i) {  // two changes each
    model.quorum.fence(0);
    model.quorum.heartbeat(0);
  }
  model.publish(*model.nodes[0]);
  while (model.serve(*model.nodes[0]) || model.deliver(*model.nodes[0])) {
  }
  EXPECT_LT(model.state("orders")->partition_epoch, 300);
  EXPECT_FALSE(model.nodes[0]->core.is_up_to_date());
  model.settle();
  EXPECT_TRUE(model.nodes[0]->core.is_up_to_date());
  model.expect_mirrored();
}

TEST(Migration, WhoIsReplacedUnnoticedWritesNothingMore) {
  QuorumModel model{2, 3};
  model.create_znode_topic("orders", {all_three});
  model.register_in_quorum(3);
  model.elect(*model.nodes[0]);
  model.settle();
  ASSERT_EQ(create_topic(model, "more"), 0);
  model.publish(*model.nodes[0]);  // its first requests are on their way
  delete_topic(model, "more");
  model.elect(*model.nodes[1]);
  while (model.serve(*model.nodes[1]) || model.deliver(*model.nodes[1])) {
  }
  model.settle();
  EXPECT_THAT(model.phases, Contains("ended"));
  model.expect_mirrored();
}

// Whatever is lost, and whoever leads: in the end the znodes say what the log says.
TEST(Migration, RandomFaults) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE(seed);
    Random random{seed};
    QuorumModel model{2, 3};
    model.create_znode_topic("first", {all_three, {NodeId{2}, NodeId{0}}});
    model.register_in_quorum(3);
    model.elect(*model.nodes[0]);
    for (int step = 0; step < 400; ++step) {
      QuorumModel::Node& node = *model.nodes[random.below(2)];
      const std::string name = "topic-" + std::to_string(random.below(3));
      const auto broker = static_cast<std::int32_t>(random.below(3));
      switch (random.below(24)) {
        case 0: static_cast<void>(create_topic(model, name)); break;
        case 1: delete_topic(model, name); break;
        case 2: model.quorum.fence(broker); break;
        case 3: model.quorum.heartbeat(broker); break;
        case 4: model.lose_connection(node, random.below(4)); break;
        case 5:
          if (random.below(4) == 0) model.open_session(node);
          break;
        case 6:
          if (random.below(4) == 0) model.elect(node);
          break;
        case 7:
        case 8: model.publish(node); break;
        case 9:
          if (raft::has_migrated(*model.quorum.controller.image())) static_cast<void>(allocate_producer_ids(model, broker));
          break;
        default: static_cast<void>(model.serve(node)); static_cast<void>(model.deliver(node));
      }
    }
    // The first take-over waits for all brokers.
    for (std::int32_t broker = 0; broker < 3; ++broker) model.quorum.heartbeat(broker);
    model.settle();
    ASSERT_NE(model.quorum.controller.image()->find("first"), nullptr);
    model.expect_mirrored();
    if (::testing::Test::HasFailure()) return;
  }
}

}  // namespace
}  // namespace squall::broker
