#include "sim/model/quiet_periods.h"

#include <gtest/gtest.h>

namespace squall::scenarios {
namespace {

using std::chrono::seconds;

struct QuietPeriodsTest : testing::Test {
  QuietPeriodsTest() {
    quiet.set_allowances({.has_room = true, .response = seconds{1}, .settle = seconds{5}, .aftermath_max = seconds{60}});
    pass(0, 2);
  }
  static Instant at(int second) { return Instant{seconds{second}}; }
  void pass(int from, int to, bool healthy = true, bool drained = true) {
    for (int second = from; second <= to; ++second) quiet.sample(at(second), healthy, drained);
  }

  QuietPeriods quiet;
};

TEST_F(QuietPeriodsTest, StartsSoonAfterTheClusterIsHealthy) {
  EXPECT_EQ(quiet.since(), at(2));
  EXPECT_TRUE(quiet.covers(at(2)));
  EXPECT_FALSE(quiet.covers(at(1)));
}

TEST_F(QuietPeriodsTest, EndsWhenIssuedOperationsExceedTheSpareCapacity) {
  using std::chrono::milliseconds;
  const Allowances allowed{.has_room = true, .operation_costs = {milliseconds{10}}, .spare_permille = 500};
  quiet.set_allowances(allowed);
  for (int step = 0; step <= 50; ++step) quiet.operation_issued(0, at(2) + step * milliseconds{20});
  quiet.operation_issued(0, at(3));
  EXPECT_TRUE(quiet.since());
  quiet.operation_issued(0, at(3));
  EXPECT_FALSE(quiet.since());
  quiet.set_allowances(allowed);
  EXPECT_FALSE(quiet.allowances().has_room);
}

TEST_F(QuietPeriodsTest, ResumesOnceTheClusterHasSettledAfterAFault) {
  quiet.fault(FaultKind::crash, at(3), seconds{4});
  EXPECT_EQ(quiet.interrupted_at(), at(3));
  pass(3, 9, false);
  pass(10, 14);
  EXPECT_FALSE(quiet.since());
  pass(15, 15);
  EXPECT_EQ(quiet.since(), at(15));
  EXPECT_EQ(quiet.undelayed_from(), Instant{}) << "a crash delays no live process";
}

TEST_F(QuietPeriodsTest, WaitsForRetransmissionsAfterAPartition) {
  quiet.fault(FaultKind::partition, at(3), seconds{4});
  pass(3, 30);
  EXPECT_EQ(quiet.since(), at(8 + 5 + 4 + 1));
}

TEST_F(QuietPeriodsTest, ResumesAfterEveryTimeoutEvenIfTheClusterNeverLooksHealthy) {
  quiet.fault(FaultKind::crash, at(3), seconds{4});
  pass(3, 100, false);
  EXPECT_EQ(quiet.since(), at(67));
}

TEST_F(QuietPeriodsTest, DoesNotResumeWhileAnOldRequestIsInFlight) {
  quiet.fault(FaultKind::crash, at(3), seconds{4});
  pass(3, 100, true, false);
  EXPECT_FALSE(quiet.since());
}

// A follower's Fetch to a machine that lost power can outlast every other timeout. The follower catches up only afterwards.
TEST_F(QuietPeriodsTest, WaitsForTheRetryOfAnOldRequestThatTimedOut) {
  quiet.fault(FaultKind::crash, at(3), seconds{4});
  pass(3, 100, false, false);
  pass(101, 120, false);
  EXPECT_EQ(quiet.since(), at(105));
}

TEST_F(QuietPeriodsTest, FaultWithoutADurationLastsUntilTheHeal) {
  quiet.fault(FaultKind::disk_eio, at(3), Duration{});
  pass(3, 200);
  EXPECT_FALSE(quiet.since());
  EXPECT_TRUE(quiet.had_disk_errors());
  quiet.healed(at(200));
  pass(201, 230);
  EXPECT_TRUE(quiet.since());
}

TEST_F(QuietPeriodsTest, UnreportedDisturbanceEndsItAtOnce) {
  quiet.set_probe([] { return true; });
  EXPECT_FALSE(quiet.covers(at(2)));
}

}  // namespace
}  // namespace squall::scenarios
