#include "core/client/connector.h"

#include "core/protocol/messages/metadata.h"
#include "core/runtime/deadline.h"
#include "core/runtime/task.h"
#include "tests/client/fixture.h"

namespace squall::client {
namespace {

class ConnectorTest : public ClientTest {
 protected:
  sim::FaultId set_round_trip(Duration time) { return simulation.network().add_latency(*client, *brokers[0], time / 2, 0s); }
  Result<std::shared_ptr<Connection>> attempt(Connector& connector) {
    return connector.open(cluster.nodes[0], {.setup_timeout = 2s});
  }
};

TEST_F(ConnectorTest, SlowSetUpOutlivesItsCall) {
  set_round_trip(1500ms);
  run([&](runtime::World& world) {
    Connector connector{world};
    EXPECT_FALSE(attempt(connector));
    const Instant start = world.now();
    EXPECT_FALSE(attempt(connector));
    EXPECT_LT(world.now() - start, 2100ms);
    const auto connection = attempt(connector);
    ASSERT_TRUE(connection);
    EXPECT_LT(world.now() - start, 3100ms);
    EXPECT_TRUE((*connection)->call(protocol::MetadataRequest{}));
  });
}

TEST_F(ConnectorTest, SlowSetUpOutlivesCancelledCallers) {
  set_round_trip(700ms);
  run([&](runtime::World& world) {
    Connector connector{world};
    bool opened = false;
    for (int calls = 0; calls < 3; ++calls) {
      const auto caller = world.spawn("caller", [&] { opened = attempt(connector).has_value(); });
      runtime::sleep_for(world, 1s);
      world.cancel(caller);
      runtime::sleep_for(world, 1ms);
    }
    EXPECT_TRUE(opened);
  });
}

TEST_F(ConnectorTest, ConnectsAfterAMinuteIfOneRoundTripExceedsAnAttempt) {
  set_round_trip(3s);
  run([&](runtime::World& world) {
    Connector connector{world};
    const Instant limit = world.now() + 70s;
    while (!attempt(connector)) ASSERT_LT(world.now(), limit);
  });
}

TEST_F(ConnectorTest, AttemptsLostInAPartitionDoNotDelayTheNextCall) {
  const sim::FaultId latency = set_round_trip(1500ms);
  run([&](runtime::World& world) {
    Connector connector{world};
    EXPECT_FALSE(attempt(connector));
    const sim::FaultId partition = simulation.network().partition(*client, *brokers[0]);
    for (int calls = 0; calls < 12; ++calls) EXPECT_FALSE(attempt(connector));
    simulation.end_fault(partition);
    simulation.end_fault(latency);
    const Instant healed = world.now();
    EXPECT_TRUE(attempt(connector));
    EXPECT_LT(world.now() - healed, 10ms);
    EXPECT_FALSE(connector.is_slow(cluster.nodes[0]));
  });
}

TEST_F(ConnectorTest, AFastLinkIsNotSlowAfterALongPartition) {
  const sim::FaultId partition = simulation.network().partition(*client, *brokers[0]);
  run([&](runtime::World& world) {
    Connector connector{world};
    for (int calls = 0; calls < 35; ++calls) EXPECT_FALSE(attempt(connector));
    EXPECT_TRUE(connector.is_slow(cluster.nodes[0]));
    simulation.end_fault(partition);
    runtime::sleep_for(world, 5s);  // a repeated SYN of a background attempt gets through
    EXPECT_TRUE(attempt(connector));
    EXPECT_FALSE(connector.is_slow(cluster.nodes[0]));
  });
}

TEST_F(ConnectorTest, ConcurrentCallsGetDifferentConnections) {
  set_round_trip(500ms);
  run([&](runtime::World& world) {
    Connector connector{world};
    EXPECT_TRUE(attempt(connector));
    std::shared_ptr<Connection> other;
    auto task = runtime::start_task(world, "other", [&] { other = attempt(connector).value_or(nullptr); });
    const auto own = attempt(connector);
    (void)task.join();
    ASSERT_TRUE(own && other);
    EXPECT_NE(*own, other);
  });
}

TEST_F(ConnectorTest, CancelFailsTheWaitingCallAndLeavesNothingRunning) {
  set_round_trip(1500ms);
  run([&](runtime::World& world) {
    Connector connector{world};
    EXPECT_FALSE(attempt(connector));
    EXPECT_FALSE(attempt(connector));
    world.spawn("cancel", [&] { connector.cancel(); });
    const auto cancelled = attempt(connector);
    ASSERT_FALSE(cancelled);
    EXPECT_EQ(cancelled.error().failure, Failure::closed);
    runtime::sleep_for(world, 1ms);
  });
  simulation.run_for(10ms);
  EXPECT_EQ(client->leaks().total(), 0U);
}

}  // namespace
}  // namespace squall::client
