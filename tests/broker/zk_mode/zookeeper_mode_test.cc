// Brokers in ZooKeeper mode, with clients that do not know it.
#include <algorithm>
#include <memory>
#include <utility>

#include "broker/zk_mode/control_sender.h"
#include "broker/zk_mode/metadata_updates.h"
#include "broker/zookeeper/client/session.h"
#include "broker/zookeeper/controller/znodes.h"
#include "core/base/reached.h"
#include "core/client/connection.h"
#include "core/protocol/error_code.h"
#include "core/protocol/messages/create_partitions.h"
#include "core/protocol/messages/incremental_alter_configs.h"
#include "core/runtime/deadline.h"
#include "core/runtime/events.h"
#include "raft/metadata/metadata_image.h"
#include "tests/broker/zk_mode/znode_cluster.h"

namespace squall::broker {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::UnorderedElementsAre;

TEST(ZookeeperMode, ABrokerAloneServesAndKeepsWhatItHasOverARestart) {
  ZnodeCluster cluster{1, 1};
  cluster.wait_until_started();
  cluster.create_topic("orders", 2, 1, {{"retention.ms", "86400000"}});
  cluster.produce("orders", 20);
  EXPECT_EQ(cluster.process(0)->image()->config_of(raft::ConfigResource::topic, "orders").at("retention.ms"), "86400000");
  EXPECT_EQ(cluster.controller(), 0);
  cluster.node("b0").request_stop();
  cluster.run_until([&] { return cluster.node("b0").state() != sim::NodeState::running; }, "a clean stop");
  cluster.node("b0").restart();
  cluster.wait_until_started();
  EXPECT_EQ(cluster.committed("orders"), 20);
  cluster.produce("orders", 5);
  EXPECT_EQ(cluster.committed("orders"), 25);
  EXPECT_THAT(cluster.failures, IsEmpty());
}

TEST(ZookeeperMode, BrokerStartsThoughItsSessionExpiresAtAnyMomentOfStartUp) {
  for (Duration delay = 0us; delay < 2ms; delay += 50us) {
    ZnodeCluster cluster{1, 1};
    cluster.wait_until_started();
    sim::Node& broker = cluster.node("b0");
    broker.crash();
    broker.restart();
    cluster.simulation.run_for(delay);
    broker.pause(40s);
    cluster.simulation.run_for(40s);
    cluster.wait_until_started();
    EXPECT_THAT(cluster.failures, IsEmpty()) << delay.count();
  }
  EXPECT_GT(NamedPoint<"znode controller: a session expires before the broker registers">::point.times(), 0U);
}

TEST(ZookeeperMode, BrokerOnLaggingZooKeeperServerGetsConfigOfNewTopic) {
  constexpr std::int32_t brokers = 5;
  ZnodeCluster cluster{3, brokers};
  cluster.wait_until_started();
  for (const char* const server : {"z1", "z2", "z3"}) {
    const std::string topic = std::string{"orders-"} + server;
    (void)cluster.node(server).disks().front()->stall(1s);
    cluster.create_topic(topic, 1, 1, {{"retention.ms", "86400000"}});
    cluster.simulation.run_for(5s);
    for (std::int32_t id = 0; id < brokers; ++id) {
      EXPECT_TRUE(cluster.process(id)->image()->config_of(raft::ConfigResource::topic, topic).contains("retention.ms"))
          << topic << " on broker " << id;
    }
  }
  EXPECT_THAT(cluster.failures, IsEmpty());
}

TEST(ZookeeperMode, BrokerOnLaggingZooKeeperServerGetsConfigOfRecreatedTopic) {
  constexpr std::int32_t brokers = 5;
  ZnodeCluster cluster{3, brokers};
  cluster.wait_until_started();
  for (const char* const server : {"z1", "z2", "z3"}) {
    const std::vector<std::string> names{std::string{"orders-"} + server};
    cluster.create_topic(names[0], 1, 1, {{"segment.ms", "86400000"}});
    cluster.simulation.run_for(1s);
    (void)cluster.node(server).disks().front()->stall(2s);
    cluster.talk([&](runtime::World& world) {
      client::Admin admin{world, cluster.bootstrap()};
      ASSERT_TRUE(admin.delete_topics(names, world.now() + 30s));
    });
    cluster.simulation.run_for(200ms);
    cluster.create_topic(names[0], 1, 1, {{"retention.ms", "86400000"}});
    cluster.simulation.run_for(5s);
    for (std::int32_t id = 0; id < brokers; ++id) {
      EXPECT_TRUE(cluster.process(id)->image()->config_of(raft::ConfigResource::topic, names[0]).contains("retention.ms"))
          << names[0] << " on broker " << id;
    }
  }
  EXPECT_THAT(cluster.failures, IsEmpty());
}

protocol::ErrorCode send_create_partitions(ZnodeCluster& cluster, std::int32_t broker, std::int32_t count, bool validate_only) {
  protocol::CreatePartitionsRequest request;
  request.timeout_ms = 5000;
  request.validate_only = validate_only;
  request.topics.push_back({.name = "orders", .count = count, .assignments = std::nullopt});
  auto code = protocol::ErrorCode::unknown_server_error;
  cluster.talk([&](runtime::World& world) {
    const auto connection = client::Connection::open(world, {.host = "b" + std::to_string(broker), .port = 9092}, {});
    ASSERT_TRUE(connection);
    const auto response = (*connection)->call(request, world.now() + 30s);
    ASSERT_TRUE(response);
    code = static_cast<protocol::ErrorCode>(response->results.at(0).error_code);
  });
  return code;
}

TEST(ZookeeperMode, CreatePartitionsCountsPartitionsThatNeverHadALeader) {
  ZnodeCluster cluster{1, 2};
  cluster.wait_until_started();
  const std::int32_t live = cluster.controller();
  const std::int32_t dead = 1 - live;
  cluster.node("b" + std::to_string(dead)).crash();
  cluster.simulation.run_for(10s);
  // A broker writes this assignment if it has not yet learned of the crash.
  cluster.talk([&](runtime::World& world) {
    zookeeper::Session session{world, {.servers = {{.host = "z1", .port = 2181}}}};
    ASSERT_TRUE(session.wait_until_connected(runtime::deadline_in(world, 10s)));
    zookeeper::TopicAssignment topic{.id = Uuid{1, 2}, .partitions = {}};
    for (const std::int32_t id : {live, dead, dead}) topic.partitions.emplace_back().replicas = {NodeId{id}};
    ASSERT_TRUE(session.call(zookeeper::CreateRequest{.path = zookeeper::topic_path("orders"), .data = encode_topic(topic)}));
    static_cast<void>(session.close(runtime::deadline_in(world, 10s)));
  });
  const auto announced = [&] { return cluster.process(live)->image()->find("orders"); };
  cluster.run_until([&] { return announced() != nullptr; }, "the topic");
  ASSERT_EQ(announced()->partitions.size(), 1U);
  for (const bool validate_only : {true, false}) {
    EXPECT_EQ(send_create_partitions(cluster, live, 2, validate_only), protocol::ErrorCode::invalid_partitions);
    EXPECT_EQ(send_create_partitions(cluster, live, 3, validate_only), protocol::ErrorCode::invalid_partitions);
    EXPECT_EQ(send_create_partitions(cluster, live, 4, validate_only), protocol::ErrorCode::none);
  }
  EXPECT_EQ(announced()->partitions.size(), 4U);
  EXPECT_THAT(cluster.failures, IsEmpty());
}

// With a partial count, brokers would choose different coordinators for one transactional id.
TEST(ZookeeperMode, TransactionStateTopicIncludesPartitionsThatNeverHadALeader) {
  constexpr std::string_view name = "__transaction_state";
  ZnodeCluster cluster{1, 1};
  cluster.wait_until_started();
  cluster.talk([&](runtime::World& world) {
    zookeeper::Session session{world, {.servers = {{.host = "z1", .port = 2181}}}};
    ASSERT_TRUE(session.wait_until_connected(runtime::deadline_in(world, 10s)));
    zookeeper::TopicAssignment topic{.id = Uuid{1, 2}, .partitions = {}};
    for (const std::int32_t id : {0, 1, 1}) topic.partitions.emplace_back().replicas = {NodeId{id}};
    ASSERT_TRUE(session.call(zookeeper::CreateRequest{.path = zookeeper::topic_path(name), .data = encode_topic(topic)}));
    static_cast<void>(session.close(runtime::deadline_in(world, 10s)));
  });
  const auto announced = [&] { return cluster.process(0)->image()->find(name); };
  cluster.run_until([&] { return announced() != nullptr; }, "the topic");
  ASSERT_EQ(announced()->partitions.size(), 3U);
  EXPECT_EQ(announced()->partition(0)->leader, NodeId{0});
  EXPECT_NE(announced()->partition(2)->leader, NodeId{0});
  EXPECT_THAT(cluster.failures, IsEmpty());
}

TEST(ZookeeperMode, CreatePartitionsIgnoresStaleMetadataOfTheBroker) {
  ZnodeCluster cluster{1, 2};
  cluster.wait_until_started();
  cluster.create_topic("orders", 1, 1);
  cluster.simulation.run_for(1s);
  const std::int32_t current = cluster.controller();
  const std::int32_t stale = 1 - current;
  cluster.simulation.network().partition(cluster.node("b0"), cluster.node("b1"));
  ASSERT_EQ(send_create_partitions(cluster, current, 3, false), protocol::ErrorCode::none);
  ASSERT_EQ(cluster.process(stale)->image()->find("orders")->partitions.size(), 1U);
  EXPECT_EQ(send_create_partitions(cluster, stale, 3, true), protocol::ErrorCode::invalid_partitions);
  EXPECT_EQ(send_create_partitions(cluster, stale, 4, true), protocol::ErrorCode::none);
  EXPECT_THAT(cluster.failures, IsEmpty());
}

TEST(ZookeeperMode, AnotherBrokerTakesOverFromAControllerThatDies) {
  ZnodeCluster cluster{3, 3, {{"min.insync.replicas", "2"}}};
  cluster.wait_until_started();
  cluster.create_topic("orders", 6, 3);
  cluster.produce("orders", 30);
  const std::int32_t first = cluster.controller();
  ASSERT_GE(first, 0);
  cluster.phases.clear();
  cluster.node("b" + std::to_string(first)).crash();
  cluster.run_until([&] { return cluster.controller() >= 0; }, "another controller");
  EXPECT_NE(cluster.controller(), first);
  cluster.produce("orders", 30);
  EXPECT_EQ(cluster.committed("orders"), 60);
  EXPECT_THAT(cluster.phases, ElementsAre("elected", "loaded", "decided", "propagated"));

  cluster.node("b" + std::to_string(first)).restart();
  cluster.wait_until_started();
  const auto all_in_sync = [&] {
    const auto topic = cluster.process(first)->image()->find("orders");
    if (topic == nullptr) return false;
    for (std::size_t i = 0; i < topic->partitions.size(); ++i) {
      if (topic->partitions[i].in_sync_replicas.size() != 3) return false;
    }
    return true;
  };
  cluster.run_until(all_in_sync, "three replicas in sync");
  EXPECT_THAT(cluster.failures, IsEmpty());
}

TEST(ZookeeperMode, ABrokerThatIsBackTakesNothingThatWasMeantForItsLastLife) {
  ZnodeCluster cluster{1, 2};
  cluster.wait_until_started();
  cluster.node("b1").crash();
  cluster.node("b1").restart();
  cluster.talk([](runtime::World& world) {
    const auto open = [&] { return client::Connection::open(world, {.host = "b1", .port = 9092}, {}); };
    auto connection = open();
    for (int tries = 0; !connection && tries < 100; ++tries) {
      runtime::sleep_for(world, 50ms);
      connection = open();
    }
    ASSERT_TRUE(connection) << connection.error().to_string();
    protocol::UpdateMetadataRequest everything;
    everything.type = full_update;
    everything.controller_epoch = 1'000;
    everything.broker_epoch = 1;
    const auto answer = (*connection)->call(everything);
    ASSERT_TRUE(answer) << answer.error().to_string();
    EXPECT_EQ(answer->error_code, protocol::to_wire(protocol::ErrorCode::stale_broker_epoch));
  });
  cluster.wait_until_started();
  EXPECT_THAT(cluster.failures, IsEmpty());
}

// Neither topics nor the epoch: or the controller that there is would be refused from then on.
TEST(ZookeeperMode, OfARequestThatNoControllerCanMeanNothingIsTakenOver) {
  ZnodeCluster cluster{1, 1};
  cluster.wait_until_started();
  cluster.create_topic("orders", 1, 1);
  const auto refused = [&](auto request) {
    request.controller_epoch = 1'000;
    cluster.talk([&](runtime::World& world) {
      const auto connection = client::Connection::open(world, {.host = "b0", .port = 9092}, {});
      ASSERT_TRUE(connection) << connection.error().to_string();
      const auto answer = (*connection)->call(request);
      ASSERT_TRUE(answer) << answer.error().to_string();
      EXPECT_EQ(answer->error_code, protocol::to_wire(protocol::ErrorCode::invalid_request));
    });
  };
  const auto topic_of = [](auto& request, std::int32_t partition) {
    auto& topic = request.topic_states.emplace_back();
    topic.topic_name = "bills";
    topic.topic_id = Uuid{1, 2};
    auto& told = topic.partition_states.emplace_back();
    told.partition_index = partition;
    told.replicas = {0};
  };
  protocol::UpdateMetadataRequest twice;
  topic_of(twice, 0);
  topic_of(twice, 0);
  refused(twice);
  protocol::UpdateMetadataRequest far;
  topic_of(far, INT32_MAX);
  refused(far);
  protocol::LeaderAndIsrRequest roles;
  topic_of(roles, INT32_MAX);
  refused(roles);
  protocol::StopReplicaRequest stop;
  for (int i = 0; i < 2; ++i) {
    auto& topic = stop.topic_states.emplace_back();
    topic.topic_name = "orders";
    topic.partition_states.push_back({0, -2, true});
  }
  refused(stop);
  cluster.create_topic("bills", 2, 1);
  cluster.produce("orders", 3);
  EXPECT_THAT(cluster.failures, IsEmpty());
}

TEST(ZookeeperMode, TopicsAreDeletedEverywhere) {
  ZnodeCluster cluster{1, 2};
  cluster.wait_until_started();
  cluster.create_topic("orders", 3, 2);
  cluster.produce("orders", 3);
  cluster.talk([&](runtime::World& world) {
    client::Admin admin{world, cluster.bootstrap()};
    const std::vector<std::string> names{"orders"};
    const auto deleted = admin.delete_topics(names, world.now() + 30s);
    ASSERT_TRUE(deleted) << deleted.error().to_string();
    EXPECT_TRUE(deleted->at(0).done()) << deleted->at(0).message;
  });
  cluster.run_until([&] { return cluster.process(0)->replicas().empty() && cluster.process(1)->replicas().empty(); },
                    "the end of all replicas");
  cluster.create_topic("orders", 1, 2);
  cluster.produce("orders", 3);
  EXPECT_EQ(cluster.committed("orders"), 3);
  EXPECT_THAT(cluster.failures, IsEmpty());
}

TEST(ZookeeperMode, APartitionMovesThoughItsControllerDies) {
  ZnodeCluster cluster{1, 4};
  cluster.wait_until_started();
  cluster.create_topic("orders", 1, 2);
  cluster.produce("orders", 20);
  const std::int32_t first = cluster.controller();
  ASSERT_GE(first, 0);
  const auto holders = [&] {
    std::vector<NodeId> nodes;
    for (const std::int32_t id : {0, 1, 2, 3}) {
      if (cluster.process(id) != nullptr && !cluster.process(id)->replicas().empty()) nodes.emplace_back(id);
    }
    return nodes;
  };
  std::vector<NodeId> others;
  for (const NodeId id : {NodeId{0}, NodeId{1}, NodeId{2}, NodeId{3}}) {
    if (std::ranges::count(holders(), id) == 0) others.push_back(id);
  }
  ASSERT_EQ(others.size(), 2U);
  cluster.talk([&](runtime::World& world) {
    client::Admin admin{world, cluster.bootstrap()};
    const auto moved = admin.reassign({"orders", PartitionIndex{0}}, others, world.now() + 30s);
    ASSERT_TRUE(moved) << moved.error().to_string();
    EXPECT_TRUE(moved->done()) << moved->message;
  });
  cluster.node("b" + std::to_string(first)).crash();
  cluster.node("b" + std::to_string(first)).restart();
  cluster.run_until([&] { return cluster.controller() >= 0 && holders() == others; }, "the end of the move");
  cluster.produce("orders", 20);
  EXPECT_EQ(cluster.committed("orders"), 40);
  EXPECT_THAT(cluster.failures, IsEmpty());
}

TEST(ZookeeperMode, ABrokerThatWasAwayRemovesTheLogsOfADeletedTopic) {
  bool removed = false;
  ZnodeCluster cluster{1, 2};
  cluster.simulation.on_event([&](const sim::ProductEvent& event) {
    removed |= event.name == runtime::EventName::log_removed && event.node_name == "b1";
  });
  cluster.wait_until_started();
  cluster.create_topic("orders", 1, 2);
  cluster.produce("orders", 5);  // without a record there are no files
  cluster.node("b1").crash();
  cluster.talk([&](runtime::World& world) {
    client::Admin admin{world, cluster.bootstrap()};
    const std::vector<std::string> names{"orders"};
    static_cast<void>(admin.delete_topics(names, world.now() + 20s));  // b1 still has it
  });
  cluster.node("b1").restart();
  cluster.run_until([&] { return removed; }, "the end of the last log");
  EXPECT_THAT(cluster.failures, IsEmpty());
}

TEST(ZookeeperMode, ABrokerThatWasAwayRemovesTheLogsThatHaveMovedMeanwhile) {
  bool removed = false;
  ZnodeCluster cluster{1, 3};
  cluster.simulation.on_event([&](const sim::ProductEvent& event) {
    removed |= event.name == runtime::EventName::log_removed && event.node_name == "b2";
  });
  cluster.wait_until_started();
  cluster.create_topic("orders", 1, 3);
  cluster.produce("orders", 5);
  cluster.node("b2").crash();
  cluster.talk([&](runtime::World& world) {
    client::Admin admin{world, cluster.bootstrap()};
    const std::vector<NodeId> others{NodeId{0}, NodeId{1}};
    const auto moved = admin.reassign({"orders", PartitionIndex{0}}, others, world.now() + 30s);
    ASSERT_TRUE(moved) << moved.error().to_string();
    EXPECT_TRUE(moved->done()) << moved->message;
  });
  cluster.node("b2").restart();
  cluster.run_until([&] { return removed; }, "the end of the log that b2 has no part in");
  EXPECT_THAT(cluster.failures, IsEmpty());
}

// A broker that registered between them would wait for notes in /config/changes, and hear of none.
TEST(ZookeeperMode, WhereABrokerCanRegisterAllOtherZnodesAreThere) {
  ZnodeCluster cluster{1, 1};
  cluster.node("b0").crash();
  cluster.talk([&](runtime::World& world) {
    zookeeper::Session session{world, {.servers = {{.host = "z1", .port = 2181}}}};
    ASSERT_TRUE(session.wait_until_connected(runtime::deadline_in(world, 10s)));
    cluster.node("b0").restart();
    const Instant deadline = runtime::deadline_in(world, 30s);
    while (!session.call(zookeeper::ExistsRequest{.path = std::string{zookeeper::broker_ids_path}})) {
      ASSERT_FALSE(runtime::has_passed(world, deadline));
    }
    for (const std::string_view path : zookeeper::persistent_paths()) {
      EXPECT_TRUE(session.call(zookeeper::ExistsRequest{.path = std::string{path}})) << path;
    }
    static_cast<void>(session.close(runtime::deadline_in(world, 10s)));
  });
  cluster.wait_until_started();
}

TEST(ZookeeperMode, EveryBrokerHearsOfTheNewConfigurationOfATopic) {
  ZnodeCluster cluster{1, 3};
  cluster.wait_until_started();
  cluster.create_topic("orders", 1, 1, {{"retention.ms", "86400000"}, {"segment.bytes", "1048576"}});
  const auto alter = [&](client::AlterOperation operation, const std::string& name, const std::string& value) {
    protocol::ErrorCode code = protocol::ErrorCode::unknown_server_error;
    cluster.talk([&](runtime::World& world) {
      client::Admin admin{world, cluster.bootstrap()};
      const client::ConfigChange change{name, operation, value};
      const auto done = admin.alter_configs(client::ConfigResource::topic, "orders", {&change, 1}, world.now() + 30s);
      ASSERT_TRUE(done) << done.error().to_string();
      code = done->code;
    });
    return code;
  };
  EXPECT_EQ(alter(client::AlterOperation::set, "retention.ms", "3600000"), protocol::ErrorCode::none);
  EXPECT_EQ(alter(client::AlterOperation::remove, "segment.bytes", ""), protocol::ErrorCode::none);
  EXPECT_EQ(alter(client::AlterOperation::set, "retention.ms", "soon"), protocol::ErrorCode::invalid_config);
  const raft::ConfigValues wanted{{"retention.ms", "3600000"}};
  for (const std::int32_t id : {0, 1, 2}) {
    cluster.run_until([&] { return cluster.process(id)->image()->config_of(raft::ConfigResource::topic, "orders") == wanted; },
                      "the new configuration");
  }
  EXPECT_THAT(cluster.failures, IsEmpty());
}

TEST(ZookeeperMode, AConfigurationIsAnsweredInTimeThoughTheEnsembleIsGoneOnceItIsWritten) {
  bool cut = false;
  ZnodeCluster cluster{1, 1};
  cluster.wait_until_started();
  cluster.create_topic("orders", 1, 1);
  cluster.simulation.on_event([&](const sim::ProductEvent& event) {
    if (event.name != runtime::EventName::transaction_applied || std::exchange(cut, true)) return;
    static_cast<void>(cluster.simulation.network().partition(cluster.node("b0"), cluster.node("z1"),
                                                             sim::PartitionKind::black_hole, sim::Ways::one));
  });
  cluster.talk([](runtime::World& world) {
    client::ConnectionOptions patient;
    patient.request_timeout = 100s;
    const auto connection = client::Connection::open(world, {.host = "b0", .port = 9092}, patient);
    ASSERT_TRUE(connection) << connection.error().to_string();
    protocol::IncrementalAlterConfigsRequest request;
    auto& topic = request.resources.emplace_back();
    topic.resource_type = 2;
    topic.resource_name = "orders";
    topic.configs.push_back({.name = "retention.ms", .config_operation = 0, .value = "3600000"});
    const Instant begun = world.now();
    const auto answer = (*connection)->call(request, world.now() + 100s);
    ASSERT_TRUE(answer) << answer.error().to_string();
    EXPECT_EQ(answer->responses.at(0).error_code, 0) << "it was written";
    EXPECT_GT(world.now() - begun, 20s) << "there was more to ask the ensemble";
    EXPECT_LT(world.now() - begun, 45s) << "it has half a minute";
  });
}

TEST(ZookeeperMode, OthersLeadWhatStoodInADirectoryThatFailed) {
  ZnodeCluster cluster{1, 2, {{"log.dirs", "/one,/two"}}};
  cluster.wait_until_started();
  cluster.create_topic("orders", 4, 2);
  cluster.produce("orders", 20);
  const auto stands_in_one = [](const Broker::ReplicaStanding& replica) { return replica.path.starts_with("/one/"); };
  EXPECT_EQ(std::ranges::count_if(cluster.process(0)->replicas(), stands_in_one), 2);
  static_cast<void>(cluster.node("b0").disks().front()->fail({.operation = sim::DiskOperation::write, .path_prefix = "/one"}));
  cluster.produce("orders", 20);
  EXPECT_EQ(cluster.committed("orders"), 40);
  EXPECT_EQ(std::ranges::count_if(cluster.process(0)->replicas(), stands_in_one), 0);
  EXPECT_EQ(cluster.process(0)->replicas().size(), 2U) << "the broker goes on with its other directory";
  EXPECT_THAT(cluster.failures, IsEmpty());
}

TEST(ZookeeperMode, ReplicaIsOfflineIfItsDirectoryFailsDuringRecovery) {
  ZnodeCluster cluster{1, 2, {{"log.dirs", "/one,/two"}}};
  cluster.wait_until_started();
  cluster.create_topic("orders", 4, 2);
  cluster.produce("orders", 20);
  sim::Node& broker = cluster.node("b1");
  broker.crash();
  static_cast<void>(broker.disks().front()->fail({.operation = sim::DiskOperation::read, .path_prefix = "/two/orders"}));
  broker.restart();
  cluster.wait_until_started();
  cluster.simulation.run_for(5s);
  const auto replicas = cluster.process(1)->replicas();
  EXPECT_EQ(replicas.size(), 2U);
  for (const Broker::ReplicaStanding& replica : replicas) EXPECT_TRUE(replica.path.starts_with("/one/")) << replica.path;
}

TEST(ZookeeperMode, DelayedIsrExpansionDoesNotAddAFollowerThatHasRestarted) {
  ZnodeCluster cluster{1, 3};
  cluster.wait_until_started();
  cluster.create_topic("orders", 3, 3);
  cluster.produce("orders", 30);
  const std::int32_t controller_id = cluster.controller();
  const auto partition = [&](std::size_t index) {
    return cluster.process(controller_id)->image()->topics.get("orders")->get()->partitions[index];
  };
  const std::size_t index = partition(0).leader.value() == controller_id ? 1 : 0;
  const std::int32_t leader_id = partition(index).leader.value();
  ASSERT_NE(leader_id, controller_id);
  const NodeId follower_id{3 - controller_id - leader_id};
  sim::Node& leader = cluster.node("b" + std::to_string(leader_id));
  sim::Node& follower = cluster.node("b" + std::to_string(follower_id.value()));
  sim::Network& network = cluster.simulation.network();
  const auto is_in_isr = [&] { return partition(index).in_sync_replicas.contains(follower_id); };

  follower.crash();
  cluster.run_until([&] { return !is_in_isr(); }, "the follower leaves the ISR");
  // The follower catches up just after the leader's link to the controller stalls.
  network.clog(follower, leader, 3s);
  follower.restart();
  cluster.simulation.run_for(2s);
  network.clog(leader, cluster.node("b" + std::to_string(controller_id)), 15s);
  cluster.simulation.run_for(3s);
  follower.power_cut();
  network.partition(follower, leader);
  follower.restart();
  cluster.simulation.run_for(17s);
  EXPECT_FALSE(is_in_isr());

  network.heal_all();
  cluster.run_until(is_in_isr, "the follower joins the ISR once it has fetched again");
  EXPECT_THAT(cluster.failures, IsEmpty());
}

TEST(ZookeeperMode, AClusterKeepsToItsChroot) {
  ZnodeCluster cluster{1, 2, {}, "/kafka/a"};
  cluster.wait_until_started();
  cluster.create_topic("orders", 1, 2);
  cluster.produce("orders", 5);
  cluster.talk([](runtime::World& world) {
    zookeeper::Session session{world, {.servers = {{.host = "z1", .port = 2181}}}};
    ASSERT_TRUE(session.wait_until_connected(runtime::deadline_in(world, 10s)));
    const auto above = session.call(zookeeper::GetChildrenRequest{.path = "/"});
    ASSERT_TRUE(above);
    EXPECT_THAT(above->response.children, UnorderedElementsAre("kafka", "zookeeper"));
    const auto topics = session.call(zookeeper::GetChildrenRequest{.path = "/kafka/a/brokers/topics"});
    ASSERT_TRUE(topics);
    EXPECT_THAT(topics->response.children, ElementsAre("orders"));
    static_cast<void>(session.close(runtime::deadline_in(world, 10s)));
  });
  cluster.node("b" + std::to_string(cluster.controller())).crash();
  cluster.run_until([&] { return cluster.controller() >= 0; }, "another controller");
  cluster.produce("orders", 5);
  EXPECT_EQ(cluster.committed("orders"), 10);
  EXPECT_THAT(cluster.failures, IsEmpty());
}

TEST(ZookeeperMode, AClusterIdThatCannotBeReadIsToldWithItsRemedy) {
  ZnodeCluster cluster{1, 1};
  cluster.wait_until_started();
  cluster.node("b0").crash();
  cluster.talk([](runtime::World& world) {
    zookeeper::Session session{world, {.servers = {{.host = "z1", .port = 2181}}}};
    ASSERT_TRUE(session.wait_until_connected(runtime::deadline_in(world, 10s)));
    ASSERT_TRUE(session.call(zookeeper::SetDataRequest{.path = "/cluster/id", .data = ByteBuffer{}}));
    static_cast<void>(session.close(runtime::deadline_in(world, 10s)));
  });
  cluster.node("b0").restart();
  cluster.run_until([&] { return !cluster.failures.empty(); }, "the end of the broker");
  EXPECT_THAT(cluster.failures, ElementsAre(AllOf(HasSubstr("/cluster/id"), HasSubstr("meta.properties"))));
}

TEST(ControlSender, EndsAtOnceThoughItsBrokerCannotBeReached) {
  sim::Simulation simulation{sim::SimulationOptions{.seed = 1}};
  sim::Node& here = simulation.add_node({.name = "here"});
  sim::Node& there = simulation.add_node({.name = "there"});
  simulation.network().partition(here, there);
  Duration took = Duration::max();
  here.start("test", [&](runtime::World& world) {
    runtime::Gate gate{world};
    auto life = std::make_shared<runtime::Gate::Inside>(std::move(*gate.enter()));
    const auto answered = [](const zookeeper::BrokerAnswered&) { ADD_FAILURE() << "nobody answers"; };
    auto sender = std::make_unique<ControlSender>(world, std::move(life), runtime::Endpoint{"there", 9092},
                                                  client::ConnectionOptions{}, answered);
    sender->send({.tag = {},
                  .broker = NodeId{1},
                  .broker_epoch = {},
                  .body = std::make_shared<zookeeper::ControlBody>(protocol::UpdateMetadataRequest{})});
    runtime::sleep_for(world, 1s);
    const Instant begun = world.now();
    sender.reset();
    gate.close_and_wait();
    took = world.now() - begun;
  });
  simulation.run_until(simulation.now() + 30s);
  EXPECT_LT(took, 100ms);
}

}  // namespace
}  // namespace squall::broker
