// The default deadline of `groups_settle` restarts when the sessions of dead members are renewed, and still expires.
#include "sim/features/groups/settle_deadline.h"

#include <chrono>
#include <string>

#include "tests/harness/operator/incident.h"

namespace squall::scenarios {
namespace {

using std::chrono::seconds;

// A static member stops for good. The coordinator returns to its preferred broker before that member's session ends.
Incident coordinator_returns_after_heal(const std::string& more_cluster, const std::string& more_rest) {
  const std::string members = "[[workload]]\nconsume = 'orders'\ngroup = 'g'\nrequest_timeout = '1s'\n";
  return {.cluster = kraft_mode + "\nconfig.leader.imbalance.check.interval.seconds = 45\n" + more_cluster,
          .topic = "replication = 1\npartitions = 4",
          .producer = "rate = '1/s'",
          .rest = members + "instance_ids = true\nsession_timeout = '50s'\nstop = '7s'\n" + members +
                  "session_timeout = '10s'\n" + fault_at("5s", "restart = { node = 'coordinator(g)', for = '1s' }") +
                  more_rest};
}

Instant settle_violation_time(const Incident& incident) {
  const Played run{incident, Verdict::failed};
  EXPECT_EQ(run.findings.at(0).check, "groups_settle");
  return run.findings.at(0).at;
}

TEST(SettleDeadline, RestartNeverShortensTheWait) {
  SettleDeadline deadline{Instant{seconds{100}}};
  deadline.restart(Instant{seconds{10}}, seconds{60});
  EXPECT_EQ(deadline.at(), Instant{seconds{100}});
  deadline.restart(Instant{seconds{50}}, seconds{60});
  EXPECT_EQ(deadline.at(), Instant{seconds{110}});
}

TEST(SettleDeadline, EndlessRebalancesMissTheDeadline) {
  SettleDeadline deadline{Instant{seconds{60}}};
  for (int second = 1; second < 1000; ++second) deadline.restart(Instant{seconds{second}}, seconds{60});
  EXPECT_EQ(deadline.at(), Instant{seconds{60 + SettleDeadline::restarts_max}});
}

TEST(SettleDeadline, NewCoordinatorRenewsTheSessionOfAStoppedMember) {
  const Played run{coordinator_returns_after_heal("", "")};
  EXPECT_GT(run.entry("reason=session-expired").at, Instant{seconds{95}}) << "one session after the preferred election";
}

// The cooperative members need two rebalances, and each of them times out just before the stopped member's session.
TEST(SettleDeadline, EachRebalanceRenewsTheSessionOfAStoppedStaticMember) {
  const std::string members =
      "[[workload]]\nconsume = 'orders'\ngroup = 'g'\nprotocol = 'cooperative'\nmax_poll_interval = '55s'\n"
      "request_timeout = '1s'\n";
  const std::string live = members + "session_timeout = '10s'\n";
  const Played run{
      {.topic = "replication = 1\npartitions = 6",
       .producer = "rate = '1/s'",
       .rest = members + "instance_ids = true\nsession_timeout = '60s'\nstop = '8s'\n" + live + live + "start = '9s'\n",
       .seconds = 10}};
  EXPECT_GT(run.entry("reason=sync-expired").at, Instant{seconds{3 * 55}});
}

// The coordinator delays the first generation for longer than any bound.
TEST(SettleDeadline, UnstableGroupStillFailsAfterACoordinatorMove) {
  const Instant at =
      settle_violation_time(coordinator_returns_after_heal("config.group.initial.rebalance.delay.ms = 280000", ""));
  // The move at 45 s, then the session timeout, two request timeouts and 15 s.
  EXPECT_GE(at, Instant{seconds{45 + 67}});
  EXPECT_LT(at, Instant{seconds{50 + 67}});
}

TEST(SettleDeadline, ExplicitBoundDoesNotRestart) {
  const Instant at =
      settle_violation_time(coordinator_returns_after_heal("", "[expect]\ngroups_settle_after_heal = '< 60s'\n"));
  EXPECT_LT(at, Instant{seconds{80}});
}

}  // namespace
}  // namespace squall::scenarios
