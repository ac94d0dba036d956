// A broker and the controllers of its cluster: what waits for what, and what comes when the cluster's features rise.
#include "broker/control/control_plane.h"

#include <gtest/gtest.h>

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "broker/broker.h"
#include "broker/storage/format.h"
#include "core/log/directory/meta_properties.h"
#include "core/log/files.h"
#include "core/protocol/messages/broker_heartbeat.h"
#include "core/protocol/messages/broker_registration.h"
#include "core/protocol/messages/describe_quorum.h"
#include "core/protocol/messages/init_producer_id.h"
#include "core/protocol/messages/update_features.h"
#include "core/runtime/deadline.h"
#include "raft/controller/decision.h"
#include "raft/metadata/record_version.h"
#include "raft/shell/format.h"
#include "tests/support/broker_cluster.h"

namespace squall::broker {
namespace {

using namespace std::chrono_literals;
using protocol::ErrorCode;

// Node 1, "a", is a broker and a controller; node 2, "b", if it is started, a controller. The metadata is on a disk of its own.
struct ControlPlaneTest : testing::Test, tests::BrokerCluster {
  void TearDown() override { EXPECT_EQ(failures, std::vector<std::string>{}); }

  Member& add_voter(std::int32_t id, const std::string& voters = "1@a:9093") {
    ConfigValues values{{"controller.listener.names", "CONTROLLER"},
                        {"controller.quorum.voters", voters},
                        {"metadata.log.dir", "/meta"},
                        {"log.dirs", "/logs/data"}};
    values["process.roles"] = id == 1 ? "broker,controller" : "controller";
    values["listeners"] = id == 1 ? "PLAINTEXT://a:9092,CONTROLLER://a:9093" : "CONTROLLER://b:9093";
    return add(id, {.name = id == 1 ? "a" : "b", .disks = {{.mount = "/logs"}}}, values);
  }
  void start_both() {
    for (const std::int32_t id : {1, 2}) add_voter(id, "1@a:9093,2@b:9093");
    start_all();
    wait_until_started();
  }
  // Both controllers, of which one is lost then: nobody can lead.
  void start_and_lose_the_quorum() {
    start_both();
    nodes[1]->crash();
    simulation.run_for(10s);
  }

  template <class Request>
  static auto ask(runtime::World& world, std::uint16_t port, const Request& request) {
    return BrokerCluster::ask(world, {"a", port}, request, 60s);
  }
  static protocol::CreateTopicsRequest topic_of(const std::string& name, Duration patience) {
    protocol::CreateTopicsRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = name;
    topic.num_partitions = 1;
    topic.replication_factor = 1;
    request.timeout_ms = static_cast<std::int32_t>(to_ms(patience));
    return request;
  }
};

TEST_F(ControlPlaneTest, HeartbeatsAreAnsweredThoughTheControllersOwnBrokerHangsOnItsDisk) {
  add_voter(1).values["log.dirs"] = "/logs/one,/logs/two";  // where there are several, a new partition has files at once
  start(1);
  wait_until_started();
  talk([&](runtime::World& world) {
    protocol::BrokerRegistrationRequest registration;
    registration.broker_id = 5;
    registration.cluster_id = cluster_id;
    registration.incarnation_id = Uuid{7, 7};
    registration.listeners.push_back({.name = "PLAINTEXT", .host = "other", .port = 9092, .security_protocol = 0});
    for (const auto& [name, levels] : raft::supported_features()) {
      registration.features.push_back({.name = name, .min_supported_version = levels.min, .max_supported_version = levels.max});
    }
    registration.log_dirs = {Uuid{700, 1}};
    const auto registered = ask(world, 9093, registration);
    ASSERT_TRUE(registered.has_value());
    ASSERT_EQ(registered->error_code, 0);
    (void)nodes[0]->disks().front()->stall(20s);
    world.spawn("creates", [&world] { (void)ask(world, 9092, topic_of("orders", 30s)); });
    runtime::sleep_for(world, 500ms);
    const Instant begin = world.now();
    protocol::BrokerHeartbeatRequest heartbeat;
    heartbeat.broker_id = 5;
    heartbeat.broker_epoch = registered->broker_epoch;
    heartbeat.current_metadata_offset = registered->broker_epoch;
    heartbeat.want_fence = true;
    const auto heard = ask(world, 9093, heartbeat);
    ASSERT_TRUE(heard.has_value());
    EXPECT_EQ(heard->error_code, 0);
    EXPECT_LT(world.now() - begin, 2s);
  });
}

TEST_F(ControlPlaneTest, AStopWaitsForNoControllerThatItsClientsWaitFor) {
  start_and_lose_the_quorum();
  meanwhile([](runtime::World& world) { (void)ask(world, 9092, topic_of("orders", 600s)); });
  simulation.run_for(1s);
  const Instant begin = simulation.now();
  nodes[0]->request_stop();
  ASSERT_TRUE(run_until([&] { return nodes[0]->state() == sim::NodeState::off; }, 120s));
  EXPECT_LT(simulation.now() - begin, 22s);
}

// Only brokers beside another controller asked again; from this one the client got NOT_CONTROLLER.
TEST_F(ControlPlaneTest, AClientDoesNotHearThatTheControllerBesideItsBrokerIsDeposed) {
  start_both();
  const auto leads = [&] { return member(1).started && process(1)->standing()->is_active_controller; };
  for (int tries = 0; tries < 20 && !run_until(leads, 5s); ++tries) nodes[1]->pause(4s);
  ASSERT_TRUE(leads());
  nodes[1]->pause(10s);  // nothing is committed, and nobody leads
  talk([&](runtime::World& world) {
    const auto answer = ask(world, 9092, topic_of("orders", 20s));
    ASSERT_TRUE(answer.has_value());
    EXPECT_NE(answer->topics.at(0).error_code, protocol::to_wire(ErrorCode::not_controller));
  });
}

TEST_F(ControlPlaneTest, WithoutAControllerProducersWaitForOneAnswerAndNotForEachOther) {
  start_and_lose_the_quorum();
  talk([&](runtime::World& world) {
    const Instant begin = world.now();
    int answered = 0;
    for (int producer = 0; producer < 4; ++producer) {
      world.spawn("producer", [&] {
        protocol::InitProducerIdRequest request;
        request.transactional_id = std::nullopt;
        request.transaction_timeout_ms = 1000;
        const auto answer = ask(world, 9092, request);
        ASSERT_TRUE(answer.has_value());
        EXPECT_EQ(answer->error_code, protocol::to_wire(ErrorCode::coordinator_load_in_progress));
        ++answered;
      });
    }
    while (answered < 4) runtime::sleep_for(world, 100ms);
    EXPECT_LT(world.now() - begin, 7s);
  });
}

TEST_F(ControlPlaneTest, WhatOnlyAControllerKnowsIsRefusedInTimeIfThereIsNone) {
  start_and_lose_the_quorum();
  talk([&](runtime::World& world) {
    protocol::DescribeQuorumRequest request;
    auto& topic = request.topics.emplace_back();
    topic.topic_name = "__cluster_metadata";
    topic.partitions.emplace_back();
    const auto answer = ask(world, 9092, request);
    ASSERT_TRUE(answer.has_value());
    EXPECT_EQ(answer->error_code, protocol::to_wire(ErrorCode::request_timed_out));
  });
}

// A cluster of Kafka 3.5: its controllers are not registered, and its brokers tell of no directories.
TEST_F(ControlPlaneTest, WhenTheMetadataVersionRisesControllersAndDirectoriesAreRegistered) {
  add_voter(1).needs_format = false;
  member(1).before_start = [this](runtime::World& world) {
    protocol::FeatureLevelRecord level;
    level.name = raft::metadata_version_feature;
    level.feature_level = 11;
    ASSERT_TRUE(create_dirs(world, "/meta").has_value());
    ASSERT_TRUE(create_dirs(world, "/logs/data").has_value());
    ASSERT_TRUE(raft::format_metadata_dir(
        world, {.metadata_log_dir = "/meta", .bootstrap = {level}, .initial_voters = std::nullopt, .now_ms = 1}));
    for (const char* dir : {"/meta", "/logs/data"}) {
      const log::MetaProperties properties{
          .cluster_id = cluster_id, .node_id = NodeId{1}, .directory_id = Uuid{800, std::string{dir}.size()}};
      const std::string path = std::string{dir} + "/" + std::string{log::meta_properties_name};
      ASSERT_TRUE(log::write_file_atomically(world, path, as_bytes(log::to_text(properties))));
    }
  };
  start(1);
  wait_until_started();
  const auto image = [&] { return process(1)->image(); };
  simulation.run_for(5s);
  ASSERT_EQ(image()->feature(raft::metadata_version_feature), 11);
  ASSERT_EQ(image()->controllers.get(NodeId{1}), nullptr);
  ASSERT_TRUE(image()->brokers.get(NodeId{1})->log_dirs.empty());
  const std::int64_t epoch = image()->brokers.get(NodeId{1})->epoch;
  talk([&](runtime::World& world) {
    protocol::UpdateFeaturesRequest request;
    request.timeout_ms = 5000;
    auto& update = request.feature_updates.emplace_back();
    update.feature = raft::metadata_version_feature;
    update.max_version_level = raft::metadata_version_max;
    const auto raised = ask(world, 9092, request);
    ASSERT_TRUE(raised.has_value());
    ASSERT_EQ(raised->error_code, 0) << raised->error_message.value_or("");
  });
  EXPECT_TRUE(run_until([&] { return image()->controllers.get(NodeId{1}) != nullptr; }, 5s));
  EXPECT_TRUE(run_until([&] { return !image()->brokers.get(NodeId{1})->log_dirs.empty(); }, 5s));
  EXPECT_EQ(image()->brokers.get(NodeId{1})->epoch, epoch) << "it is the same life";
  EXPECT_FALSE(image()->brokers.get(NodeId{1})->fenced);
}

}  // namespace
}  // namespace squall::broker
