#include "broker/fetch/restore_grace.h"

#include <gtest/gtest.h>

namespace squall::broker {
namespace {

class RestoreGraceTest : public testing::Test {
 protected:
  RestoreGraceTest() { grace.restore_requested(start, follower, Offset{40}); }

  const Instant start{};
  const RestoreGrace::Follower follower{.partition = {Uuid{}, PartitionIndex{0}}, .id = NodeId{2}};
  const Offset local_start{300};
  RestoreGrace grace;
};

TEST_F(RestoreGraceTest, AdmitsOnlyTheFollowerThatHasRestored) {
  EXPECT_FALSE(grace.admit(start, follower, Offset{40}, local_start));
  EXPECT_FALSE(grace.admit(start, {follower.partition, NodeId{3}}, Offset{100}, local_start));
  EXPECT_FALSE(grace.admit(start, {{Uuid{}, PartitionIndex{1}}, follower.id}, Offset{100}, local_start));
  EXPECT_TRUE(grace.admit(start, follower, Offset{100}, local_start));
}

TEST_F(RestoreGraceTest, PeriodStartsAfterASlowRestoreAndIsNotExtended) {
  const Instant restored = start + 3 * RestoreGrace::period;
  EXPECT_TRUE(grace.admit(restored, follower, Offset{100}, local_start));
  EXPECT_TRUE(grace.admit(restored + RestoreGrace::period / 2, follower, Offset{110}, local_start));
  EXPECT_FALSE(grace.admit(restored + RestoreGrace::period, follower, Offset{120}, local_start));
}

TEST_F(RestoreGraceTest, PeriodEndsWhenTheBacklogStopsShrinking) {
  constexpr Duration interval = RestoreGrace::progress_interval;
  EXPECT_TRUE(grace.admit(start, follower, Offset{100}, Offset{150}));
  EXPECT_TRUE(grace.admit(start + interval / 2, follower, Offset{100}, Offset{170}));
  EXPECT_TRUE(grace.admit(start + interval, follower, Offset{160}, Offset{190}));
  EXPECT_FALSE(grace.admit(start + 2 * interval, follower, Offset{200}, Offset{230}));
}

TEST_F(RestoreGraceTest, NextRestoreGetsANewPeriod) {
  ASSERT_TRUE(grace.admit(start, follower, Offset{100}, local_start));
  const Instant later = start + RestoreGrace::period;
  grace.restore_requested(later, follower, Offset{120});
  EXPECT_FALSE(grace.admit(later, follower, Offset{120}, local_start));
  EXPECT_TRUE(grace.admit(later, follower, Offset{200}, local_start));
}

TEST_F(RestoreGraceTest, ForgetsAFollowerThatHasCaughtUp) {
  grace.caught_up(follower);
  EXPECT_FALSE(grace.admit(start, follower, Offset{100}, local_start));
}

TEST_F(RestoreGraceTest, ForgetsAFollowerThatStaysAway) {
  EXPECT_FALSE(grace.admit(start + RestoreGrace::unused_max, follower, Offset{100}, local_start));
}

}  // namespace
}  // namespace squall::broker
