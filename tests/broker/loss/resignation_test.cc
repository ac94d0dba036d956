#include "broker/partition/core/resignation.h"

#include <gtest/gtest.h>

namespace squall::broker {
namespace {

using namespace std::chrono_literals;

Resignation resigned_leader(Resignation::Health health) {
  Resignation resignation;
  EXPECT_FALSE(resignation.observe(LeaderEpoch{1}, Resignation::Role::leader));
  for (const Instant now : {Instant{}, Instant{} + 1s}) resignation.update(now, health);
  EXPECT_TRUE(resignation.has_resigned());
  return resignation;
}

TEST(Resignation, OnlyALaterForcedElectionOfAnOfflineReplicaAcceptsItsLoss) {
  using enum Resignation::Role;
  using enum Resignation::Health;
  EXPECT_TRUE(resigned_leader(offline).observe(LeaderEpoch{3}, forced_leader));
  EXPECT_FALSE(resigned_leader(offline).observe(LeaderEpoch{3}, leader));
  EXPECT_FALSE(resigned_leader(offline).observe(LeaderEpoch{1}, forced_leader));
  EXPECT_FALSE(resigned_leader(prefers_other_leader).observe(LeaderEpoch{3}, forced_leader));
  EXPECT_FALSE(Resignation{}.observe(LeaderEpoch{3}, forced_leader));
}

TEST(Resignation, OfflineReplicaStaysResignedUntilItLeavesTheElr) {
  Resignation resignation = resigned_leader(Resignation::Health::offline);
  for (const auto role : {Resignation::Role::eligible, Resignation::Role::other}) {
    EXPECT_FALSE(resignation.observe(LeaderEpoch{2}, role));
    resignation.update(Instant{} + 2s, Resignation::Health::serving);
    EXPECT_EQ(resignation.has_resigned(), role == Resignation::Role::eligible);
  }
}

TEST(Resignation, LeaderHandsOverAtMostOnceAMinute) {
  Resignation resignation = resigned_leader(Resignation::Health::prefers_other_leader);
  EXPECT_FALSE(resignation.observe(LeaderEpoch{3}, Resignation::Role::leader));
  for (const auto later : {59s, 60s}) {
    resignation.update(Instant{} + later, Resignation::Health::prefers_other_leader);
    EXPECT_EQ(resignation.has_resigned(), later == 60s);
  }
}

}  // namespace
}  // namespace squall::broker
