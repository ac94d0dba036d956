// Several Produce requests in flight on one connection. Broker 0 leads every topic.
#include "core/protocol/messages/produce.h"
#include "core/runtime/events.h"
#include "tests/broker/replica_fixture.h"

namespace squall::broker {
namespace {

using testing::Each;
using testing::ElementsAre;
using testing::SizeIs;

constexpr std::int16_t pipelined_version = 12;

// An error and a base offset.
using Produced = std::pair<ErrorCode, std::int64_t>;
Produced at_offset(std::int64_t offset) { return {ErrorCode::none, offset}; }
Produced rejected_with(ErrorCode code) { return {code, -1}; }

class PipeliningClient {
 public:
  explicit PipeliningClient(runtime::World& world) : caller_{world, "b0"} {}

  // Buffers the request until `send`.
  template <class Request>
  void add(const Request& request) {
    const ByteBuffer frame = caller_.frame(request, pipelined_version);
    unsent_.insert(unsent_.end(), frame.begin(), frame.end());
  }
  void add(const std::string& topic, const ByteBuffer& batch, std::int16_t acks = -1, std::int32_t timeout_ms = 30'000) {
    protocol::ProduceRequest request = produce_of(topic, batch, acks);
    request.timeout_ms = timeout_ms;
    add(request);
  }
  // Sends all but the last `kept` bytes, and gives the broker time to handle them.
  void send(std::size_t kept = 0) {
    caller_.send(ByteView{unsent_}.first(unsent_.size() - kept));
    unsent_.erase(unsent_.begin(), unsent_.end() - static_cast<std::ptrdiff_t>(kept));
    runtime::sleep_for(caller_.world(), 50ms);
  }
  // The next response must belong to the next request. Nothing if the connection has ended.
  template <class Response>
  std::optional<Response> receive() {
    if (!tests::read_frame(caller_.connection(), received_)) return std::nullopt;
    protocol::Reader reader{received_};
    EXPECT_EQ(reader.integer<std::int32_t>(), ++answered_);
    reader.skip_tagged_fields();
    Response response;
    EXPECT_TRUE(decode(reader, pipelined_version, response));
    return response;
  }
  // Up to `count` Produce responses.
  std::vector<Produced> results(std::size_t count) {
    std::vector<Produced> results;
    while (results.size() < count) {
      const auto response = receive<protocol::ProduceResponse>();
      if (!response) break;
      const auto& result = response->responses.at(0).partition_responses.at(0);
      results.emplace_back(protocol::error_from_wire(result.error_code), result.base_offset);
    }
    return results;
  }
  [[nodiscard]] runtime::Connection& connection() { return caller_.connection(); }

 private:
  Caller caller_;
  ByteBuffer unsent_;
  ByteBuffer received_;
  std::int32_t answered_ = 0;
};

// The offset that the next record of `topic` gets. Appends that record.
std::int64_t append_probe(runtime::World& world, const std::string& topic) {
  PipeliningClient other{world};
  other.add(topic, batch_of(1), 1);
  other.send();
  return other.results(1).at(0).second;
}

ByteBuffer idempotent_batch(std::int32_t sequence, std::size_t records = 2) {
  return batch_of(records, {.producer_id = ProducerId{7}, .producer_epoch = ProducerEpoch{0}, .base_sequence = sequence});
}

// Topic "t" commits nothing for two seconds, until its crashed follower leaves the ISR. Topic "alone" has one replica.
class StalledReplication : public ReplicaCluster {
 public:
  explicit StalledReplication(const ConfigValues& values = {}) : ReplicaCluster{1, values} {
    create("t");
    create("alone", {}, {0});
    talk([](runtime::World& world) { EXPECT_EQ(append_probe(world, "t"), 0); });
    node(2).crash();
  }
};

TEST(Pipelining, LaterRequestsAreAppendedWhileEarlierOnesWaitAndRespondAfterThem) {
  StalledReplication cluster;
  cluster.talk([&](runtime::World& world) {
    const Instant began = world.now();
    PipeliningClient client{world};
    client.add("t", batch_of(2));
    client.send();
    client.add("alone", batch_of(3), 1);
    client.send();
    client.add("t", batch_of(4));
    client.send();
    EXPECT_EQ(append_probe(world, "t"), 7);
    EXPECT_EQ(append_probe(world, "alone"), 3);
    EXPECT_THAT(client.results(1), ElementsAre(at_offset(1)));
    EXPECT_GT(world.now() - began, 1s);
    EXPECT_THAT(client.results(2), ElementsAre(at_offset(0), at_offset(3)));
  });
}

TEST(Pipelining, ARequestIsNotAcknowledgedWithTheOneBeforeIt) {
  StalledReplication cluster;
  cluster.talk([&](runtime::World& world) {
    const Instant began = world.now();
    PipeliningClient client{world};
    client.add("alone", batch_of(1));
    client.add("t", batch_of(1));
    client.send();
    EXPECT_THAT(client.results(1), ElementsAre(at_offset(0)));
    EXPECT_LT(world.now() - began, 100ms);
    EXPECT_THAT(client.results(1), ElementsAre(at_offset(1)));
    EXPECT_GT(world.now() - began, 1s);
  });
}

TEST(Pipelining, ACommittedBatchSucceedsAlthoughItsIsrShrinksBeforeItsResponse) {
  ReplicaCluster cluster;
  cluster.create("stalled", {{"min.insync.replicas", "2"}}, {0, 2});
  cluster.create("t", {{"min.insync.replicas", "2"}}, {0, 1});
  cluster.run_for(1s);
  cluster.cut_off(2);
  cluster.talk([&](runtime::World& world) {
    PipeliningClient client{world};
    client.add("stalled", batch_of(1), -1, 10'000);
    client.add("t", batch_of(1));
    client.send();
    cluster.node(1).request_stop();
    EXPECT_THAT(client.results(2), ElementsAre(rejected_with(ErrorCode::request_timed_out), at_offset(0)));
    client.add("t", batch_of(1));
    client.send();
    EXPECT_THAT(client.results(1), ElementsAre(rejected_with(ErrorCode::not_enough_replicas)));
  });
}

TEST(Pipelining, TheRequestLimitHoldsBackFurtherRequests) {
  for (const std::int64_t limit : {1, 8}) {
    StalledReplication cluster{{{"squall.max.pipelined.requests", std::to_string(limit)}}};
    cluster.talk([&](runtime::World& world) {
      PipeliningClient client{world};
      for (int i = 0; i < 20; ++i) client.add("t", batch_of(1));
      client.send();
      EXPECT_EQ(append_probe(world, "t"), 1 + limit);
      const std::vector<Produced> results = client.results(20);
      ASSERT_THAT(results, SizeIs(20));
      EXPECT_TRUE(std::ranges::is_sorted(results));
      EXPECT_EQ(results.back(), at_offset(21));
    });
  }
}

TEST(Pipelining, UnreplicatedRecordsHoldBackFurtherRequests) {
  StalledReplication cluster;
  cluster.talk([&](runtime::World& world) {
    protocol::RecordBatchBuilder builder;
    builder.start({});
    builder.append(1'767'225'600'000, std::nullopt, ByteBuffer(1'000'000));
    protocol::Compressor compressor;
    const ByteView built = builder.finish(compressor);
    PipeliningClient client{world};
    for (int i = 0; i < 9; ++i) client.add("t", ByteBuffer{built.begin(), built.end()});
    client.add("t", batch_of(1));
    client.send();
    runtime::sleep_for(world, 200ms);
    EXPECT_EQ(append_probe(world, "t"), 10) << "nine requests exceed 8 MiB";
    EXPECT_EQ(client.results(10).at(9), at_offset(11));
  });
}

TEST(Pipelining, AConnectionDoesNotWaitForMemoryOrASlotThatItHoldsItself) {
  ReplicaCluster cluster{1, {{"queued.max.request.bytes", "1000"}, {"queued.max.requests", "1"}}};
  cluster.create("t");
  cluster.talk([&](runtime::World& world) {
    const Instant began = world.now();
    PipeliningClient client{world};
    for (int i = 0; i < 20; ++i) client.add("t", batch_of(10));
    client.add(consumer_fetch("t", 0));
    client.send();
    EXPECT_EQ(client.results(20).at(19), at_offset(190));
    EXPECT_TRUE(client.receive<protocol::FetchResponse>());
    EXPECT_LT(world.now() - began, 500ms);
  });
}

TEST(Pipelining, AnotherApiSeesTheEarlierRequestsAndNotTheLaterOnes) {
  StalledReplication cluster;
  cluster.talk([&](runtime::World& world) {
    PipeliningClient client{world};
    client.add("t", batch_of(2));
    client.add("t", batch_of(2));
    client.add(consumer_fetch("t", 0));
    client.add("t", batch_of(2));
    client.send();
    EXPECT_THAT(client.results(2), ElementsAre(at_offset(1), at_offset(3)));
    EXPECT_EQ(client.receive<protocol::FetchResponse>().value().responses.at(0).partitions.at(0).high_watermark, 5);
    EXPECT_THAT(client.results(1), ElementsAre(at_offset(5)));
  });
}

TEST(Pipelining, RequestsTimeOutTogetherEvenInTheMiddleOfTheNextFrame) {
  StalledReplication cluster;
  cluster.talk([&](runtime::World& world) {
    const Instant began = world.now();
    PipeliningClient client{world};
    for (int i = 0; i < 3; ++i) client.add("t", batch_of(1), -1, 300);
    client.add("alone", batch_of(1));
    client.send(10);
    const std::vector<Produced> results = client.results(3);
    EXPECT_THAT(results, testing::AllOf(SizeIs(3), Each(rejected_with(ErrorCode::request_timed_out))));
    EXPECT_THAT(world.now() - began, testing::AllOf(testing::Ge(300ms), testing::Lt(400ms)));
    client.send();
    EXPECT_THAT(client.results(1), ElementsAre(at_offset(0)));
  });
}

TEST(Pipelining, AConnectionWhoseRequestWaitsIsNotIdle) {
  StalledReplication cluster{{{"connections.max.idle.ms", "800"}}};
  cluster.talk([&](runtime::World& world) {
    PipeliningClient client{world};
    client.add("t", batch_of(1));
    client.send();
    EXPECT_THAT(client.results(1), ElementsAre(at_offset(1)));
    const Instant answered = world.now();
    EXPECT_THAT(client.results(1), SizeIs(0));
    EXPECT_THAT(world.now() - answered, testing::AllOf(testing::Gt(700ms), testing::Lt(1s)));
  });
}

TEST(Pipelining, EarlierRequestsAreAnsweredBeforeTheConnectionCloses) {
  const std::array<std::function<void(PipeliningClient&)>, 3> causes{
      [](PipeliningClient& client) { EXPECT_TRUE(client.connection().end_writing()); },
      [](PipeliningClient& client) { EXPECT_TRUE(runtime::write_all(client.connection(), ByteBuffer(4, 0xFF))); },
      [](PipeliningClient& client) {
        client.add("unknown", batch_of(1), 0);
        client.send();
      }};
  for (const auto& cause : causes) {
    StalledReplication cluster;
    cluster.talk([&](runtime::World& world) {
      PipeliningClient client{world};
      client.add("t", batch_of(1));
      client.add("t", batch_of(1));
      client.send();
      cause(client);
      EXPECT_THAT(client.results(3), ElementsAre(at_offset(1), at_offset(2)));
    });
  }
}

TEST(Pipelining, AStoppingBrokerAnswersEveryRequestThatItHasAppended) {
  StalledReplication cluster{{{"controlled.shutdown.enable", "false"}}};
  cluster.talk([&](runtime::World& world) {
    const Instant began = world.now();
    PipeliningClient client{world};
    client.add("t", batch_of(1));
    client.add("alone", batch_of(1));
    client.send();
    cluster.node(0).request_stop();
    EXPECT_THAT(client.results(3), ElementsAre(rejected_with(ErrorCode::request_timed_out), at_offset(0)));
    EXPECT_LT(world.now() - began, 1s);
  });
}

TEST(Pipelining, BufferedRequestsShareOneWriteAndOneSync) {
  ReplicaCluster cluster;
  cluster.create("alone", {{"flush.messages", "1"}}, {0});
  cluster.talk([&](runtime::World& world) {
    EXPECT_EQ(append_probe(world, "alone"), 0);
    const std::size_t appends = cluster.count(runtime::EventName::records_appended);
    const std::size_t flushes = cluster.count(runtime::EventName::log_flushed);
    PipeliningClient client{world};
    for (std::int32_t i = 0; i < 5; ++i) client.add("alone", idempotent_batch(2 * i));
    client.send();
    EXPECT_THAT(client.results(5), ElementsAre(at_offset(1), at_offset(3), at_offset(5), at_offset(7), at_offset(9)));
    EXPECT_EQ(cluster.count(runtime::EventName::records_appended), appends + 1);
    EXPECT_EQ(cluster.count(runtime::EventName::log_flushed), flushes + 1);
    EXPECT_THAT(values_at(world, "b0", "alone"), SizeIs(11));
  });
}

TEST(Pipelining, EachBatchOfAGroupGetsTheResultThatItWouldGetAlone) {
  ReplicaCluster cluster;
  cluster.create("t");
  cluster.talk([&](runtime::World& world) {
    ByteBuffer corrupt = idempotent_batch(4);
    corrupt.back() ^= 1U;
    PipeliningClient client{world};
    for (const ByteBuffer& batch : {idempotent_batch(0), idempotent_batch(2), idempotent_batch(0), corrupt, idempotent_batch(6),
                                    idempotent_batch(4), batch_of(1), idempotent_batch(6)}) {
      client.add("t", batch);
    }
    client.send();
    EXPECT_THAT(client.results(8),
                ElementsAre(at_offset(0), at_offset(2), at_offset(0), rejected_with(ErrorCode::corrupt_message),
                            rejected_with(ErrorCode::out_of_order_sequence_number), at_offset(4), at_offset(6), at_offset(7)));
    EXPECT_THAT(values_at(world, "b0", "t"), SizeIs(9));
  });
}

// One confirmation takes up to half a second: the broker's fetch from the controller must return.
TEST(Pipelining, SequenceGapsShareOneConfirmationOfLeadership) {
  ReplicaCluster cluster;
  cluster.create("t");
  cluster.talk([&](runtime::World& world) {
    PipeliningClient client{world};
    client.add("t", idempotent_batch(0));
    for (std::int32_t i = 2; i < 12; ++i) client.add("t", idempotent_batch(2 * i));
    const Instant began = world.now();
    client.send();
    EXPECT_THAT(client.results(1), ElementsAre(at_offset(0)));
    EXPECT_LT(world.now() - began, 100ms);
    EXPECT_THAT(client.results(10), testing::AllOf(SizeIs(10), Each(rejected_with(ErrorCode::out_of_order_sequence_number))));
    EXPECT_LT(world.now() - began, 1100ms);
  });
}

}  // namespace
}  // namespace squall::broker
