// A seek explains equal empty Fetch responses, and nothing else.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/protocol/messages/fetch.h"
#include "core/protocol/messages/list_offsets.h"
#include "tests/harness/service/service_fixture.h"

namespace squall::scenarios {
namespace {

struct BusyLoopTest : ServiceTest {
  using ServiceTest::ServiceTest;
  // Enough equal responses for a violation, if they all count.
  void fetch_repeatedly(protocol::ErrorCode code, bool seeks) {
    model.quiet.fault(FaultKind::partition, cluster.now(), std::chrono::seconds{1});
    protocol::FetchResponse response;
    response.responses.emplace_back().topic_id = cluster.newest_image()->find("orders")->id;
    response.responses.back().partitions.emplace_back().error_code = protocol::to_wire(code);
    for (std::int64_t sent = 0; sent < ExchangeWatch::repeats_max; ++sent) {
      respond(response);
      if (seeks) respond(protocol::ListOffsetsResponse{});
    }
  }
};

TEST_F(BusyLoopTest, EmptyFetchesBetweenSeeksPass) {
  fetch_repeatedly(protocol::ErrorCode::none, true);
  EXPECT_EQ(findings(), "");
}

TEST_F(BusyLoopTest, EmptyFetchesWithoutASeekAreAViolation) {
  fetch_repeatedly(protocol::ErrorCode::none, false);
  EXPECT_THAT(findings(), testing::HasSubstr("work_bounded: Fetch from client-1 to broker-1 got the same response"));
}

TEST_F(BusyLoopTest, FailedFetchesBetweenSeeksAreAViolation) {
  fetch_repeatedly(protocol::ErrorCode::fenced_leader_epoch, true);
  EXPECT_THAT(findings(), testing::HasSubstr("work_bounded: Fetch from client-1 to broker-1 got the same response"));
}

// Each client backs off for at least 5 ms, and the node as a whole gets a response every millisecond.
struct FleetLoopTest : BusyLoopTest {
  FleetLoopTest() : BusyLoopTest{{.rate = "'20/s'\nfleet = 60"}} {}
  void fail_repeatedly(std::uint64_t connections) {
    model.quiet.fault(FaultKind::partition, cluster.now(), std::chrono::seconds{10});
    for (std::uint64_t sent = 0; sent < ExchangeWatch::repeats_max; ++sent) {
      connection = sent % connections;
      fail_produce(protocol::ErrorCode::not_leader_or_follower);
      pass(std::chrono::milliseconds{1});
    }
  }
};

TEST_F(FleetLoopTest, ClientsThatBackOffPass) {
  fail_repeatedly(60);
  EXPECT_THAT(findings(), testing::Not(testing::HasSubstr("work_bounded")));
}

TEST_F(FleetLoopTest, OneClientWithoutBackoffIsAViolation) {
  fail_repeatedly(1);
  EXPECT_THAT(findings(), testing::HasSubstr("work_bounded: Produce from client-1 to broker-1 got the same response"));
}

}  // namespace
}  // namespace squall::scenarios
