#include "core/protocol/messages/produce.h"
#include "tests/broker/replica_fixture.h"

namespace squall::broker {
namespace {

// A Produce that waits keeps nothing but what has come behind it.
TEST(Replicas, WhatIsSentBehindAProduceThatWaitsIsServedAfterIt) {
  ReplicaCluster cluster;
  cluster.create("t");
  cluster.talk([&](runtime::World& world) {
    Caller caller{world, "b0"};
    const ByteBuffer batch = batch_of(2'000);
    ByteBuffer frames = caller.frame(produce_of("t", batch, -1), 12);
    const ByteBuffer second = caller.frame(produce_of("t", batch, -1), 12);
    store_be<std::int32_t>(frames.data() + 8, 2);  // the correlation id that `receive` expects by now
    frames.insert(frames.end(), second.begin(), second.end());
    caller.send(frames);
    for (const std::int64_t offset : {0, 2'000}) {
      const auto answer = caller.receive<protocol::ProduceResponse>(12);
      ASSERT_TRUE(answer.has_value());
      EXPECT_EQ(answer->responses.at(0).partition_responses.at(0).base_offset, offset);
    }
  });
}

TEST(Replicas, AProduceThatWaitsForReplicasHoldsBackOnlyOtherProduces) {
  ReplicaCluster cluster{1, {{"queued.max.request.bytes", "100"}}};
  cluster.create("t");
  cluster.node(2).crash();
  cluster.talk([&](runtime::World& world) {
    const ByteBuffer batch = batch_of(1);
    protocol::ProduceRequest request = produce_of("t", batch, -1);
    request.timeout_ms = 1'000;
    const Instant begun = world.now();
    Caller waiting{world, "b0"};
    waiting.send(waiting.frame(request, 12));
    runtime::sleep_for(world, 100ms);

    Caller other{world, "b0"};
    EXPECT_TRUE(other.ask<protocol::FetchResponse>(consumer_fetch("unknown", 0), 12));
    EXPECT_LT(world.now() - begun, 1s);
    EXPECT_TRUE(other.ask<protocol::ProduceResponse>(produce_of("t", batch, 1), 12));
    EXPECT_GE(world.now() - begun, 1s);
  });
}

}  // namespace
}  // namespace squall::broker
