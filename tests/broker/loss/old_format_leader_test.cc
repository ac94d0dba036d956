// A follower whose leader serves an old message format, as Kafka can.
#include "core/protocol/messages/api_versions.h"
#include "core/protocol/messages/fetch.h"
#include "tests/broker/loss/loss_cluster.h"
#include "tests/support/frame.h"

namespace squall::broker {
namespace {

void serve_old_message(runtime::Connection& connection, Uuid topic_id) {
  // Format 0 at offset 0, without a key and a value.
  const ByteBuffer message{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 14, 167, 236, 104, 3, 0, 0, 255, 255, 255, 255, 255, 255, 255, 255};
  protocol::ApiVersionsResponse versions;
  versions.api_keys.push_back({.api_key_ = protocol::FetchRequest::api_key, .min_version = 13, .max_version = 13});
  protocol::FetchResponse fetched;
  fetched.responses.emplace_back().topic_id = topic_id;
  fetched.responses.back().partitions.emplace_back().records.bytes = message;
  for (ByteBuffer request; tests::read_frame(connection, request);) {
    const bool is_fetch = load_be<std::int16_t>(request.data()) == protocol::FetchRequest::api_key;
    const auto version = load_be<std::int16_t>(&request[2]);
    ByteBuffer response;
    {
      protocol::Writer writer{response};
      writer.integer<std::int32_t>(0);
      writer.integer(load_be<std::int32_t>(&request[4]));
      if (is_fetch) writer.unsigned_varint(0);
      ASSERT_TRUE(is_fetch ? encode(writer, version, fetched) : encode(writer, version, versions));
    }
    store_be(response.data(), static_cast<std::int32_t>(response.size() - 4));
    (void)runtime::write_all(connection, response);
  }
}

TEST_F(LossCluster, FollowerNamesAnOldMessageFormatAndItsRemedy) {
  start_brokers(false);
  create("orders");
  sim::Node& leader = node(leads(1) ? 1 : 2);
  const Uuid topic_id = replica(1)->topic_id();
  leader.crash();
  leader.start("kafka", [&](runtime::World& world) {
    const auto listener = world.listen({.host = leader.host(), .port = 9092}).value();
    while (const auto connection = listener->accept()) serve_old_message(**connection, topic_id);
  });
  run_for(5s);
  EXPECT_THAT(events_["corrupt-batch-fetched"],
              testing::MatchesRegex("n. orders-0 [^\n]*message format 0 or 1 [^\n]*keep this partition on Kafka[^\n]*\n"));
}

}  // namespace
}  // namespace squall::broker
