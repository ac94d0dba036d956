// A node that starts, or cannot; and what it says of its quorum.
#include <optional>

#include "broker/storage/format.h"
#include "core/log/directory/checkpoint_text.h"
#include "core/log/directory/log_dir.h"
#include "core/log/files.h"
#include "core/protocol/messages/create_topics.h"
#include "core/protocol/messages/describe_quorum.h"
#include "core/runtime/deadline.h"
#include "core/runtime/task.h"
#include "tests/broker/fixture.h"

namespace squall::broker {
namespace {

struct NodeStartTest : BrokerTest {
  // A broker whose voter is nowhere, formatted.
  static BrokerConfig lonely(runtime::World& world, ConfigValues more = {}) {
    ConfigValues values{{"process.roles", "broker"},
                        {"node.id", "1"},
                        {"listeners", "PLAINTEXT://broker:9092"},
                        {"log.dirs", "/data"},
                        {"controller.listener.names", "CONTROLLER"},
                        {"controller.quorum.voters", "101@client:9093"}};
    more.merge(values);
    auto parsed = broker_config_from(more);
    EXPECT_TRUE(parsed.has_value()) << parsed.error();
    const FormatOptions format{.cluster_id = new_cluster_id(world), .ignore_formatted = false};
    EXPECT_TRUE(format_node(world, parsed->config, format).has_value());
    return std::move(parsed->config);
  }
};

TEST_F(NodeStartTest, LogsWithoutMetaPropertiesAreCorruptMetadata) {
  broker_node->start("broker", [&](runtime::World& world) {
    Broker broker{world, lonely(world, {{"metadata.log.dir", "/metadata"}})};
    ASSERT_TRUE(world.create_dir("/data/orders-0").has_value());
    ASSERT_TRUE(world.remove("/data/meta.properties").has_value());
    if (const auto started = broker.start(); !started) start_error = started.error();
    broker.stop();
  });
  simulation.run_for(1s);
  ASSERT_TRUE(start_error.has_value());
  EXPECT_EQ(start_error->code, ExitCode::corrupt_metadata) << start_error->message;
  EXPECT_TRUE(start_error->message.contains("contains logs but no meta.properties")) << start_error->message;
}

TEST_F(NodeStartTest, FailedReadOfAMetadataFileIsAStorageFailure) {
  broker_node->start("broker", [&](runtime::World& world) {
    Broker broker{world, lonely(world)};
    (void)world.create_dir("/data/__cluster_metadata-0");
    ASSERT_TRUE(world.create_dir("/data/__cluster_metadata-0/quorum-state").has_value());
    if (const auto started = broker.start(); !started) start_error = started.error();
    broker.stop();
  });
  simulation.run_for(1s);
  ASSERT_TRUE(start_error.has_value());
  EXPECT_EQ(start_error->code, ExitCode::storage_failed) << start_error->message;
  EXPECT_TRUE(start_error->message.contains("quorum-state: cannot read it")) << start_error->message;
}

TEST_F(NodeStartTest, FailedReadOfTheBootstrapRecordsIsAStorageFailure) {
  broker_node->start("broker", [&](runtime::World& world) {
    Broker broker{world, lonely(world, {{"process.roles", "controller"},
                                        {"listeners", "CONTROLLER://broker:9093"},
                                        {"controller.quorum.voters", "1@broker:9093"}})};
    ASSERT_TRUE(world.remove("/data/bootstrap.checkpoint").has_value());
    ASSERT_TRUE(world.create_dir("/data/bootstrap.checkpoint").has_value());
    if (const auto started = broker.start(); !started) start_error = started.error();
    broker.stop();
  });
  simulation.run_for(1s);
  ASSERT_TRUE(start_error.has_value());
  EXPECT_EQ(start_error->code, ExitCode::storage_failed) << start_error->message;
  EXPECT_TRUE(start_error->message.contains("bootstrap.checkpoint: cannot")) << start_error->message;
}

TEST_F(NodeStartTest, NoDiskErrorDuringRecoveryIsReportedAsLostMetadata) {
  const ConfigValues two_directories{{"log.dirs", "/data,/other"}};
  start(two_directories);
  talk([](Caller& caller) {
    protocol::CreateTopicsRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = "orders";
    topic.num_partitions = 4;
    topic.replication_factor = 1;
    EXPECT_TRUE(caller.ask<protocol::CreateTopicsResponse>(request, 7));
  });
  for (const auto operation : {sim::DiskOperation::read, sim::DiskOperation::sync}) {
    (void)broker_node->crash();
    (void)broker_node->disk().fail({.operation = operation, .path_prefix = "/data/__cluster_metadata-0/0"});
    start(two_directories);
    const StartError error = start_error.value_or(StartError{.code = ExitCode::corrupt_metadata, .message = "it started"});
    EXPECT_EQ(error.code, ExitCode::storage_failed) << error.message;
    broker_node->disk().heal();
    start_error.reset();
  }
}

TEST_F(NodeStartTest, AStopEndsAStartThatWaitsForItsQuorum) {
  std::optional<StartError> why;
  broker_node->start("broker", [&](runtime::World& world) {
    Broker broker{world, lonely(world)};
    auto starter = runtime::start_task(world, "start", [&] { return broker.start(); });
    runtime::sleep_for(world, 3s);
    EXPECT_FALSE(starter.done());
    const Instant asked = world.now();
    broker.stop();
    EXPECT_LT(world.now() - asked, 1s);
    const auto started = starter.join();
    if (started && !*started) why = started->error();
  });
  simulation.run_for(20s);
  EXPECT_EQ(broker_node->state(), sim::NodeState::off);
  ASSERT_TRUE(why.has_value());
  EXPECT_EQ(why->code, ExitCode::not_admitted);
}

TEST_F(NodeStartTest, ABrokerThatFindsNoControllerInTimeGivesUpAndCanBeStopped) {
  std::optional<StartError> why;
  broker_node->start("broker", [&](runtime::World& world) {
    Broker broker{world, lonely(world, {{"initial.broker.registration.timeout.ms", "4000"}})};
    const auto started = broker.start();
    if (!started) why = started.error();
    broker.stop();
  });
  simulation.run_for(20s);
  EXPECT_EQ(broker_node->state(), sim::NodeState::off);
  ASSERT_TRUE(why.has_value());
  EXPECT_EQ(why->code, ExitCode::not_admitted);
  EXPECT_NE(why->message.find("no active controller was found"), std::string::npos) << why->message;
}

// Its mark named no epoch, and the controller took the next start for one after a crash.
TEST_F(NodeStartTest, ABrokerThatNeverRegisteredIsAsCleanAsBefore) {
  std::string mark;
  broker_node->start("broker", [&](runtime::World& world) {
    const std::string path = "/data/" + std::string{log::clean_shutdown_name};
    BrokerConfig settings = lonely(world, {{"initial.broker.registration.timeout.ms", "4000"}});
    EXPECT_TRUE(log::write_file_atomically(world, path, as_bytes(log::clean_shutdown_text(7))).has_value());
    Broker broker{world, std::move(settings)};
    EXPECT_FALSE(broker.start().has_value());
    broker.stop();
    const auto left = log::read_file(world, path);
    if (left && *left) mark = as_text(**left);
  });
  simulation.run_for(20s);
  EXPECT_EQ(mark, log::clean_shutdown_text(7));
}

TEST_F(NodeStartTest, TheQuorumIsDescribedInEveryVersion) {
  start();
  talk([](Caller& caller) {
    protocol::DescribeQuorumRequest request;
    auto& topic = request.topics.emplace_back();
    topic.topic_name = "__cluster_metadata";
    topic.partitions.emplace_back().partition_index = 0;
    for (std::int16_t version = 0; version <= 2; ++version) {
      const auto answer = caller.ask<protocol::DescribeQuorumResponse>(request, version);
      ASSERT_TRUE(answer.has_value()) << "version " << version;
      const auto& partition = answer->topics.at(0).partitions.at(0);
      EXPECT_EQ(partition.error_code, 0);
      ASSERT_EQ(partition.current_voters.size(), 1U);
      EXPECT_EQ(partition.current_voters[0].replica_directory_id == Uuid{}, version < 2) << "version " << version;
      EXPECT_EQ(answer->nodes.empty(), version < 2) << "version " << version;
    }
  });
}

}  // namespace
}  // namespace squall::broker
