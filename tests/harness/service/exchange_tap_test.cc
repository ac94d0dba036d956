#include "sim/targets/sim/exchange_tap.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "core/protocol/api.h"
#include "sim/targets/sim/message_log.h"

namespace squall::scenarios {
namespace {

using testing::ElementsAre;

// The parameter is the size of the pieces in which bytes are written.
struct ExchangeTapTest : testing::TestWithParam<std::size_t>, ExchangeListener {
  ExchangeTapTest() { tap.set_listener(this); }
  void answered(const Exchange& exchange) override {
    seen.push_back(fmt::format("{} {}", protocol::to_string(exchange.api), exchange.response.size()));
  }
  void abandoned(const Exchange& exchange) override {
    seen.push_back(fmt::format("{} abandoned", protocol::to_string(exchange.api)));
  }
  [[nodiscard]] bool wants_large_response(const Exchange& exchange) const override {
    return exchange.api == protocol::ApiKey::fetch;
  }

  void write(std::size_t side, ByteBuffer frame) {
    store_be(frame.data(), static_cast<std::uint32_t>(frame.size() - 4));
    for (ByteView rest{frame}; !rest.empty(); rest = rest.subspan(std::min(GetParam(), rest.size()))) {
      connection->written(side, rest.first(std::min(GetParam(), rest.size())), Instant{});
    }
  }
  // Its body is all zeros, so a Produce has acks=0.
  void request(protocol::ApiKey api, std::uint32_t correlation) {
    ByteBuffer frame(300, 0);
    store_be(frame.data() + 4, static_cast<std::int16_t>(api));
    store_be(frame.data() + 8, correlation);
    write(0, std::move(frame));
  }
  void respond(std::uint32_t correlation, std::size_t bytes) {
    ByteBuffer frame(8 + bytes, 0);
    store_be(frame.data() + 4, correlation);
    write(1, std::move(frame));
  }

  std::vector<std::string> seen;
  MessageLog log{8};
  ExchangeTap tap{log};
  std::unique_ptr<sim::ConnectionObserver> connection = tap.connected(0, 1);
};

TEST_P(ExchangeTapTest, PairsRequestsAndResponses) {
  request(protocol::ApiKey::metadata, 1);
  request(protocol::ApiKey::metadata, 2);
  request(protocol::ApiKey::fetch, 3);
  request(protocol::ApiKey::produce, 4);
  request(protocol::ApiKey::list_offsets, 5);
  respond(1, 20);
  respond(2, 5'000);
  respond(3, 5'000);
  connection->gone(0);
  EXPECT_THAT(seen, ElementsAre("Metadata 20", "Metadata 0", "Fetch 5000", "ListOffsets abandoned"));
}

TEST_P(ExchangeTapTest, AnAbandonedRequestIsPendingUntilTheServerRespondsOrCloses) {
  constexpr auto api = protocol::ApiKey::write_txn_markers;
  const Instant later{std::chrono::seconds{1}};
  request(api, 1);
  request(api, 2);
  connection->gone(0);
  EXPECT_TRUE(tap.has_pending_request(1, api, later));
  EXPECT_FALSE(tap.has_pending_request(1, api, Instant{})) << "it was not sent before that time";
  EXPECT_FALSE(tap.has_pending_request(0, api, later));
  EXPECT_FALSE(tap.has_pending_request(1, protocol::ApiKey::fetch, later));
  respond(1, 20);
  respond(2, 20);
  EXPECT_FALSE(tap.has_pending_request(1, api, later));
  request(api, 3);
  connection->gone(1);
  EXPECT_FALSE(tap.has_pending_request(1, api, later));
}

INSTANTIATE_TEST_SUITE_P(Pieces, ExchangeTapTest, testing::Values(1, 7, 100'000));

}  // namespace
}  // namespace squall::scenarios
