#include "core/client/connection.h"

#include <thread>

#include "core/client/admin.h"
#include "core/client/frame_buffers.h"
#include "core/protocol/messages/describe_cluster.h"
#include "core/protocol/messages/metadata.h"
#include "core/protocol/messages/produce.h"
#include "core/runtime/task.h"
#include "tests/client/fixture.h"

namespace squall::client {
namespace {

protocol::ProduceRequest an_empty_produce() {
  protocol::ProduceRequest request;
  request.acks = 1;
  return request;
}

using ConnectionTest = ClientTest;

TEST_F(ConnectionTest, AgreesOnVersionsWithABrokerThatKnowsOnlyTheFirst) {
  cluster.api_versions_max = 0;
  cluster.produce_max = 9;
  run([&](runtime::World& world) {
    const auto connection = Connection::open(world, cluster.nodes[0], {});
    ASSERT_TRUE(connection) << connection.error().to_string();
    EXPECT_EQ((*connection)->versions().choose<protocol::ProduceRequest>(), 9);
    EXPECT_EQ((*connection)->versions().choose<protocol::DescribeClusterRequest>(), std::nullopt);
    EXPECT_EQ(requests(18), 2) << "one that is refused, one in the version that was named";
    const auto refused = (*connection)->call(protocol::DescribeClusterRequest{});
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().failure, Failure::unsupported);
  });
}

TEST_F(ConnectionTest, CarriesManyCallsAtOnceAndGivesEachItsAnswer) {
  run([&](runtime::World& world) {
    const auto connection = Connection::open(world, cluster.nodes[0], {});
    ASSERT_TRUE(connection);
    std::vector<runtime::Task<bool>> calls;
    for (int index = 0; index < 20; ++index) {
      cluster.add_topic("topic" + std::to_string(index), index + 1);
      calls.push_back(runtime::start_task(world, "call", [&, index] {
        protocol::MetadataRequest request;
        request.topics.emplace().emplace_back().name = "topic" + std::to_string(index);
        const auto answer = (*connection)->call(request);
        return answer && answer->topics.at(0).partitions.size() == static_cast<std::size_t>(index) + 1;
      }));
    }
    for (auto& call : calls) EXPECT_EQ(call.join(), true);
  });
}

TEST_F(ConnectionTest, SharedBuffersDoNotMixLargeAndSmallResponses) {
  run([&](runtime::World& world) {
    const std::array connections{Connection::open(world, cluster.nodes[0], {}).value(),
                                 Connection::open(world, cluster.nodes[0], {}).value()};
    std::vector<runtime::Task<void>> calls;
    for (const int partitions : {2'000, 1, 9'000, 2'001, 2, 900, 2'002, 3}) {
      cluster.add_topic(std::to_string(partitions), partitions);
      calls.push_back(runtime::start_task(world, "call", [&, partitions] {
        protocol::MetadataRequest request;
        request.topics.emplace().emplace_back().name = std::to_string(partitions);
        protocol::MetadataResponse response;
        ResponseBody body;
        for (std::size_t turn = 0; turn < 4; ++turn) {
          ASSERT_TRUE(connections[turn % 2]->call_into(response, request, body, end_of_time));
          EXPECT_EQ(response.topics.at(0).partitions.back().partition_index, partitions - 1);
          const std::string received{as_text(body.bytes)};
          world.sleep_until(world.now() + 1ms);
          EXPECT_TRUE(as_text(body.bytes) == received);
        }
      }));
    }
    for (auto& call : calls) static_cast<void>(call.join());
  });
}

TEST_F(ConnectionTest, GivesUpACallAtItsDeadlineAndStaysUsable) {
  cluster.produce_script = {{.kind = Step::hold, .pause = 5s}};
  run([&](runtime::World& world) {
    const auto connection = Connection::open(world, cluster.nodes[0], {});
    ASSERT_TRUE(connection);
    const auto late = (*connection)->call(an_empty_produce(), world.now() + 1s);
    ASSERT_FALSE(late);
    EXPECT_EQ(late.error().failure, Failure::timed_out);
    EXPECT_TRUE((*connection)->call(protocol::MetadataRequest{}));
  });
}

TEST_F(ConnectionTest, BreaksWhenARequestIsNotAnsweredInTime) {
  cluster.produce_script = {{.kind = Step::hold, .pause = 50s}};
  run([&](runtime::World& world) {
    const auto connection = Connection::open(world, cluster.nodes[0], {.request_timeout = 2s});
    ASSERT_TRUE(connection);
    const Instant before = world.now();
    const auto late = (*connection)->call(an_empty_produce());
    ASSERT_FALSE(late);
    EXPECT_EQ(late.error().failure, Failure::timed_out);
    EXPECT_LT(world.now() - before, 3s);
    EXPECT_TRUE((*connection)->broken());
  });
}

TEST_F(ConnectionTest, DropsTheAnswerOfACancelledCall) {
  cluster.produce_script = {{.kind = Step::hold, .pause = 100ms}};
  run([&](runtime::World& world) {
    const auto connection = Connection::open(world, cluster.nodes[0], {});
    ASSERT_TRUE(connection);
    {
      auto call = runtime::start_task(world, "call", [&] { (void)(*connection)->call(an_empty_produce()); });
      world.sleep_until(world.now() + 20ms);
    }
    EXPECT_TRUE((*connection)->call(protocol::MetadataRequest{})) << "the answers behind it still find their requests";
  });
}

TEST_F(ConnectionTest, FailsWhatIsPendingWhenItIsClosed) {
  cluster.produce_script = {{.kind = Step::hold, .pause = 10s}};
  run([&](runtime::World& world) {
    const auto connection = Connection::open(world, cluster.nodes[0], {});
    ASSERT_TRUE(connection);
    std::optional<Failure> failure;
    auto call = runtime::start_task(world, "call", [&] { failure = (*connection)->call(an_empty_produce()).error().failure; });
    world.sleep_until(world.now() + 20ms);
    (*connection)->close();
    (void)call.join();
    EXPECT_EQ(failure, Failure::closed);
  });
}

TEST_F(ConnectionTest, ToNobodyFails) {
  run([](runtime::World& world) {
    const auto connection = Connection::open(world, {.host = "client", .port = 1}, {}, world.now() + 5s);
    ASSERT_FALSE(connection);
    EXPECT_EQ(connection.error().failure, Failure::disconnected);
  });
}

using ClusterTest = ClientTest;

// It was the first one that was connected, always: what that one did not know, the client never learned.
TEST_F(ClusterTest, AsksAnotherNodeWhenWhatTheFirstOneSaidIsWrong) {
  run([&](runtime::World& world) {
    Cluster known{world, options()};
    const Instant deadline = world.now() + 5s;
    ASSERT_TRUE(known.refresh(deadline));
    ASSERT_TRUE(known.connection_to(NodeId{0}, deadline));
    ASSERT_TRUE(known.connection_to(NodeId{1}, deadline));
    const auto first = known.any_connection(deadline);
    known.invalidate();
    const auto next = known.any_connection(deadline);
    ASSERT_TRUE(first && next);
    EXPECT_NE((*first)->endpoint().host, (*next)->endpoint().host);
  });
}

TEST_F(ClusterTest, RetryAvoidsASilentNode) {
  run([&](runtime::World& world) {
    Cluster known{world, options()};
    ASSERT_TRUE(known.refresh(world.now() + 5s));
    brokers[0]->pause();
    std::string results;
    for (int attempt = 0; attempt < 40; ++attempt) {
      const auto connection = known.any_connection(world.now() + 2s);
      results += connection ? '+' : '-';
      if (connection) (*connection)->close();
      world.sleep_until(world.now() + 500ms);
    }
    EXPECT_TRUE(results.contains('-') && !results.contains("--")) << results;
  });
}

using AdminTest = ClientTest;

TEST_F(AdminTest, FindsTheControllerAndTellsOfEachTopic) {
  cluster.controller = 1;
  run([&](runtime::World& world) {
    Admin admin{world, options()};
    const std::vector<NewTopic> topics{{.name = "new", .partitions = 3, .replication_factor = 1, .configs = {}},
                                       {.name = "orders", .partitions = 1, .replication_factor = 1, .configs = {}}};
    const auto outcomes = admin.create_topics(topics, world.now() + 30s);
    ASSERT_TRUE(outcomes) << outcomes.error().to_string();
    EXPECT_TRUE((*outcomes)[0].done());
    EXPECT_EQ((*outcomes)[1].code, protocol::ErrorCode::topic_already_exists);
    EXPECT_EQ(cluster.topics.at("new").partitions.size(), 3U);
  });
}

TEST_F(AdminTest, LooksForTheControllerAgainWhenItHasMoved) {
  run([&](runtime::World& world) {
    Admin admin{world, options()};
    ASSERT_TRUE(admin.cluster().refresh(world.now() + 30s));
    cluster.controller = 1;
    const std::vector<NewTopic> topics{{.name = "new", .partitions = 1, .replication_factor = 1, .configs = {}}};
    const auto outcomes = admin.create_topics(topics, world.now() + 30s);
    ASSERT_TRUE(outcomes) << outcomes.error().to_string();
    EXPECT_TRUE((*outcomes)[0].done());
  });
}

TEST_F(AdminTest, AsksTheControllerToMovePartitionsAndTheirLeaders) {
  cluster.controller = 1;
  cluster.partition("orders", 1).leader = NodeId{1};
  run([&](runtime::World& world) {
    Admin admin{world, options()};
    const Instant deadline = world.now() + 30s;
    const TopicPartition partition{"orders", PartitionIndex{1}};
    using Replicas = std::vector<NodeId>;
    const auto moved = admin.reassign(partition, Replicas{NodeId{1}, NodeId{0}}, deadline);
    ASSERT_TRUE(moved) << moved.error().to_string();
    EXPECT_TRUE(moved->done());
    EXPECT_EQ(cluster.reassigned.at({"orders", 1}), (std::vector<std::int32_t>{1, 0}));
    EXPECT_TRUE(admin.reassign(partition, std::nullopt, deadline)->done());
    EXPECT_EQ(cluster.reassigned.at({"orders", 1}), std::nullopt) << "the move is called off";
    const auto unknown = admin.reassign({"orders", PartitionIndex{7}}, Replicas{NodeId{0}}, deadline);
    EXPECT_EQ(unknown->code, protocol::ErrorCode::unknown_topic_or_partition);
    EXPECT_TRUE(admin.elect_preferred_leader(partition, deadline)->done());
    EXPECT_EQ(cluster.partition("orders", 1).leader, NodeId{0});
    EXPECT_EQ(admin.elect_preferred_leader(partition, deadline)->code, protocol::ErrorCode::election_not_needed);
  });
}

TEST_F(AdminTest, GivesUpWhenNobodyCanBeReached) {
  for (sim::Node* broker : brokers) broker->crash();
  run([&](runtime::World& world) {
    Admin admin{world, options()};
    const auto outcomes = admin.create_topics({}, world.now() + 3s);
    ASSERT_FALSE(outcomes);
    EXPECT_EQ(outcomes.error().failure, Failure::disconnected);
  });
}

TEST_F(AdminTest, UsesAnotherNodeAfterTheControllerTookAWholeCallToTimeOut) {
  cluster.controller = 1;
  run([&](runtime::World& world) {
    ClusterOptions only_first = options();
    only_first.bootstrap.resize(1);
    Admin admin{world, only_first};
    brokers[1]->pause();
    EXPECT_FALSE(admin.list_topics(world.now() + 1s).has_value());
    EXPECT_TRUE(admin.list_topics(world.now() + 1s).has_value());
  });
}

TEST(FrameBuffers, ANewThreadKeepsTwentyMebibytes) {
  const std::jthread thread{[] {
    constexpr std::size_t mebibyte = 1 << 20;
    for (int count = 0; count < 20; ++count) {
      ByteBuffer used(mebibyte, 1);
      release_request_buffer(used);
      release_response_buffer(used);
    }
    std::size_t kept = 0;
    for (int count = 0; count < 20; ++count) {
      kept += take_request_buffer().capacity();
      if (take_response_buffer(mebibyte).front() == 1) kept += mebibyte;
    }
    EXPECT_EQ(kept, 20 * mebibyte);
  }};
}

}  // namespace
}  // namespace squall::client
