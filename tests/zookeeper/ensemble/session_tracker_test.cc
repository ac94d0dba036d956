#include "broker/zookeeper/ensemble/leader/session_tracker.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/zookeeper/ensemble/server/patience.h"

namespace squall::zookeeper {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;

constexpr SessionId a{1};
constexpr SessionId b{2};
constexpr ServerId here{1};
constexpr ServerId there{2};

Instant at(Duration time) { return Instant{time}; }

TEST(SessionTracker, EndsASessionAtTheFirstTickBehindItsTimeout) {
  SessionTracker tracker{1s, {}, at(0s)};
  tracker.open(a, 2500ms, here, at(100ms));
  EXPECT_EQ(tracker.next_expiry(), at(3s));
  EXPECT_THAT(tracker.expired(at(2999ms)), ElementsAre());
  EXPECT_THAT(tracker.expired(at(3s)), ElementsAre(a));
  tracker.touch(a, at(2s));
  EXPECT_THAT(tracker.expired(at(4999ms)), ElementsAre());
  EXPECT_THAT(tracker.expired(at(5s)), ElementsAre(a));
}

TEST(SessionTracker, ANewLeaderGivesEverybodyTheWholeTimeout) {
  SessionTracker tracker{1s, {{a, {.timeout_ms = 3000, .password = {}}}, {b, {.timeout_ms = 5000, .password = {}}}}, at(10s)};
  EXPECT_THAT(tracker.expired(at(13s)), ElementsAre());
  EXPECT_THAT(tracker.expired(at(14s)), ElementsAre(a));
  EXPECT_THAT(tracker.expired(at(16s)), ElementsAre(a, b));
}

TEST(SessionTracker, ASessionHasOneServerAtATime) {
  SessionTracker tracker{1s, {{a, {.timeout_ms = 3000, .password = {}}}}, at(0s)};
  EXPECT_EQ(tracker.check(a, here), ErrorCode::ok) << "who speaks for it first after an election has it";
  EXPECT_EQ(tracker.check(a, there), ErrorCode::session_moved);
  tracker.open(a, 3s, there, at(1s));
  EXPECT_EQ(tracker.check(a, there), ErrorCode::ok);
  EXPECT_EQ(tracker.check(a, here), ErrorCode::session_moved);
  tracker.close(a);
  EXPECT_EQ(tracker.check(a, there), ErrorCode::session_expired);
  EXPECT_EQ(tracker.next_expiry(), end_of_time);
}

TEST(Patience, AServerThatWasStoppedHoldsNoSilenceAgainstOthers) {
  Patience patience{1s};
  EXPECT_EQ(patience.advance(at(5s)), at(0s));
  EXPECT_EQ(patience.advance(at(5500ms)), at(500ms));
  EXPECT_EQ(patience.advance(at(65s)), at(1500ms)) << "a minute's pause counts as a second";
  EXPECT_EQ(patience.real(at(1700ms)), at(65'200ms));
  EXPECT_EQ(patience.real(at(9s)), at(65'500ms)) << "it is to be asked again before the step could hide anything";
}

}  // namespace
}  // namespace squall::zookeeper
