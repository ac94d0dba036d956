// Whole runs with consumer groups: members share the work, and what rebalances cost is told.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "reports/run/report.h"
#include "sim/targets/sim/run_scenario.h"

namespace squall::scenarios {
namespace {

constexpr std::string_view with_members = R"toml(
title = "x"
[cluster]
[cluster.config]
"group.initial.rebalance.delay.ms" = 100
"offsets.topic.num.partitions" = 3
"group.consumer.session.timeout.ms" = 6000
"group.consumer.heartbeat.interval.ms" = 500
[[topic]]
name = "orders"
partitions = 6
[[workload]]
produce = "orders"
rate = "60/s"
[run]
duration = "12s"
heal = "5s"
[[workload]]
consume = "orders"
group = "billing"
clients = 3
)toml";
constexpr std::string_view classic = "session_timeout = \"6s\"\n";
constexpr std::string_view consumer = "protocol = \"consumer\"\n";

RunResult run_members(std::string_view protocol, std::string_view lines = {}) {
  const std::string text = fmt::format("{}{}{}", with_members, protocol, lines);
  const auto scenario = parse_scenario(text, "x.toml", "x");
  EXPECT_TRUE(scenario.has_value()) << scenario.error().to_string();
  if (!scenario) return {};
  const auto result = run_scenario(*scenario, {});
  EXPECT_TRUE(result.has_value());
  return result.value_or(RunResult{});
}

std::uint64_t compared(const RunResult& result, std::string_view check) {
  const auto found = std::ranges::find(result.checks, check, &CheckResult::name);
  return found == result.checks.end() ? 0 : found->compared;
}

// By either protocol.
class GroupRun : public testing::TestWithParam<std::string_view> {};

INSTANTIATE_TEST_SUITE_P(Protocols, GroupRun, testing::Values(classic, consumer),
                         [](const auto& one) { return one.param == classic ? "classic" : "consumer"; });

TEST_P(GroupRun, MembersShareTheWorkAndEveryCheckComparesSomething) {
  const RunResult result = run_members(GetParam());
  EXPECT_EQ(result.verdict, Verdict::held) << (result.findings.empty() ? "" : result.findings[0].what);
  ASSERT_EQ(result.groups.size(), 1U);
  EXPECT_GE(result.groups[0].generations, 1U);
  EXPECT_EQ(result.groups[0].repeated, 0U) << "nobody came or went";
  EXPECT_GT(result.tally.records_read, 600U);
  for (const std::string_view check :
       {"one_owner_a_generation", "released_before_given", "generations_grow", "commits_kept", "delivered_at_least_once",
        "groups_settle", "group_responses_committed", "group_state_matches_log", "group_errors_correct",
        "group_membership_valid", "group_timeouts_enforced", "group_rebalances_valid", "group_assignments_valid",
        "group_offsets_retained", "group_requests_answered"}) {
    EXPECT_GT(compared(result, check), 0U) << check;
  }
}

TEST(GroupRunWithStaticLeader, PartitionsAddedWhileTheLeaderWasAwayAreAssigned) {
  const RunResult result = run_members(classic, R"toml(instance_ids = true
stay = "2s"
away = "4s"
metadata_max_age = "1s"
[[workload]]
admin = "orders"
operations = ["widen-topic"]
rate = "2/s"
start = "3s"
stop = "5s"
)toml");
  EXPECT_EQ(result.verdict, Verdict::held) << (result.findings.empty() ? "" : result.findings[0].what);
  EXPECT_GE(result.groups.at(0).generations, 2U);
}

// The static member leaves while the leader assigns, and returns to a stable group without the partition that it had to revoke.
TEST(GroupRunWithStaticFollower, PartitionsWithheldFromARestartedMemberAreAssigned) {
  std::string text = R"toml(title = "x"
[cluster]
brokers = 1
config = { "group.initial.rebalance.delay.ms" = 0, "group.min.session.timeout.ms" = 1, "offsets.topic.num.partitions" = 1 }
[run]
duration = "6s"
[[topic]]
name = "orders"
partitions = 4
[[workload]]
produce = "orders"
rate = "10/s"
)toml";
  for (const std::string_view lines : {"name = 'static'\ninstance_ids = true\nstart = '500ms'\nstay = '1100ms'\naway = '1s'",
                                       "name = 'leader'", "name = 'late'\nstart = '4s'"}) {
    text += R"toml([[workload]]
consume = "orders"
group = "billing"
protocol = "cooperative"
session_timeout = "3s"
heartbeat_interval = "20ms"
max_poll_interval = "5s"
assign_time = "400ms"
)toml";
    text += fmt::format("{}\n", lines);
  }
  const auto scenario = parse_scenario(text, "x.toml", "x");
  ASSERT_TRUE(scenario.has_value()) << scenario.error().to_string();
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    RunOptions options;
    options.seed = seed;
    const auto result = run_scenario(*scenario, options);
    ASSERT_TRUE(result.has_value());
    EXPECT_EQ(result->verdict, Verdict::held) << "seed " << seed;
  }
}

// The stopped members still claim partitions, so the leader withholds these. Its session is shorter than the rebalance timeout.
TEST(GroupRunWithStaticFollower, FollowUpRebalancesDoNotKeepAStoppedMemberInTheGroup) {
  std::string text = R"toml(title = "x"
[cluster]
brokers = 1
config = { "group.initial.rebalance.delay.ms" = 0, "group.min.session.timeout.ms" = 1, "offsets.topic.num.partitions" = 1 }
[run]
duration = "6s"
[[topic]]
name = "orders"
partitions = 12
[[workload]]
produce = "orders"
rate = "10/s"
)toml";
  for (const std::string_view lines :
       {"name = 'leader'\nsession_timeout = '1s'",
        "name = 'static'\nsession_timeout = '10s'\nclients = 2\ninstance_ids = true\nstart = '500ms'\nstop = '3500ms'",
        "name = 'late'\nsession_timeout = '1s'\nclients = 2\nstart = '4s'",
        "name = 'early'\nsession_timeout = '1s'\nstart = '2s'"}) {
    text += R"toml([[workload]]
consume = "orders"
group = "billing"
protocol = "cooperative"
heartbeat_interval = "100ms"
max_poll_interval = "2s"
)toml";
    text += fmt::format("{}\n", lines);
  }
  const auto scenario = parse_scenario(text, "x.toml", "x");
  ASSERT_TRUE(scenario.has_value()) << scenario.error().to_string();
  const auto result = run_scenario(*scenario, {});
  ASSERT_TRUE(result.has_value());
  EXPECT_EQ(result->verdict, Verdict::held) << (result->findings.empty() ? "" : result->findings[0].what);
}

TEST(GroupRunByRegex, TheCoordinatorResolvesTheSubscription) {
  const RunResult result = run_members(consumer, "regex = true\nassignor = \"range\"\n");
  EXPECT_EQ(result.verdict, Verdict::held) << (result.findings.empty() ? "" : result.findings[0].what);
  EXPECT_GT(result.tally.records_read, 600U);
}

TEST_P(GroupRun, MisbehavingMembersCostRebalancesButBreakNothing) {
  const RunResult calm = run_members(GetParam());
  const RunResult result =
      run_members(GetParam(),
                  "abandon = \"10%\"\nlose_response = \"20%\"\nzombie_commit = \"50%\"\nresubscribe = \"20%\"\n"
                  "stray_request = \"50%\"\nassign_time = \"300ms\"\ncommit_interval = \"1s\"\n");
  EXPECT_EQ(result.verdict, Verdict::held) << (result.findings.empty() ? "" : result.findings[0].what);
  EXPECT_GT(result.groups.at(0).generations, calm.groups.at(0).generations);
}

TEST_P(GroupRun, MembersThatComeAndGoMakeGenerations) {
  const RunResult result = run_members(GetParam(), "stay = \"2s\"\naway = \"500ms\"\n");
  EXPECT_EQ(result.verdict, Verdict::held) << (result.findings.empty() ? "" : result.findings[0].what);
  ASSERT_EQ(result.groups.size(), 1U);
  EXPECT_GE(result.groups[0].generations, 4U);
  EXPECT_GT(result.groups[0].unowned, Duration{0});
}

TEST_P(GroupRun, WhoeverWorksTooLongIsThrownOutAndTheRecordsComeAgain) {
  // A classic member that learns of a rebalance later than max_poll_interval is evicted, however fast it works.
  const std::string protocol = fmt::format("{}{}", GetParam(), GetParam() == classic ? "heartbeat_interval = '500ms'\n" : "");
  const RunResult result = run_members(protocol, "max_poll_interval = \"1s\"\nwork = \"80ms\"\ncommit_interval = \"10s\"\n");
  EXPECT_EQ(result.verdict, Verdict::held) << (result.findings.empty() ? "" : result.findings[0].what);
  ASSERT_EQ(result.groups.size(), 1U);
  EXPECT_GT(result.groups[0].repeated, 0U);
  EXPECT_GT(result.groups[0].lag_records, 10);
}

TEST_P(GroupRun, ARecordThatKillsItsMembersIsSkippedInTheEnd) {
  const RunResult result = run_members(GetParam(), "poison = \"1%\"\naway = \"100ms\"\n");
  EXPECT_EQ(result.verdict, Verdict::held) << (result.findings.empty() ? "" : result.findings[0].what);
  EXPECT_GT(
      std::ranges::count_if(result.timeline,
                            [](const auto& entry) { return entry.text.starts_with("crashes on the poison record at offset"); }),
      2);
}

// The topic is nobody's any more: neither is it to be owned, nor read to its end.
TEST_P(GroupRun, TheLastWhoReadATopicMayLeaveTheGroupToTheOthers) {
  const std::string temps =
      fmt::format("name = \"temps\"\nconsume = \"bills\"\ngroup = \"billing\"\nstop = \"3s\"\n{}", GetParam());
  const RunResult result = run_members(
      GetParam(), "[[topic]]\nname = \"bills\"\n[[workload]]\nproduce = \"bills\"\nrate = \"20/s\"\n[[workload]]\n" + temps);
  EXPECT_EQ(result.verdict, Verdict::held) << (result.findings.empty() ? "" : result.findings[0].what);
  EXPECT_GT(compared(result, "groups_settle"), 0U);
}

// It is told that there is nothing to assign (KIP-814), and took that for all that it had to do.
TEST(GroupRunOfStaticMembers, ALeaderThatIsBackNoticesThatATopicIsWidened) {
  const RunResult result = run_members(classic, R"toml(instance_ids = true
metadata_max_age = "1s"
[[workload]]
admin = "orders"
operations = ["widen-topic"]
start = "6s"
rate = "30/m"
[[fault]]
at = "3s"
kill_client = { node = "all.clients", for = "200ms" }
)toml");
  EXPECT_EQ(result.verdict, Verdict::held) << (result.findings.empty() ? "" : result.findings[0].what);
  EXPECT_GT(result.tally.operations, 0U);
}

// Nothing tells them that the machine which was to answer has lost its power: they wait for as long as others may take to join.
TEST(GroupRunWithoutPower, WhoWasJoiningIsGivenTheTimeToNoticeIt) {
  const RunResult result = run_members(classic, R"toml(max_poll_interval = "60s"
[[fault]]
on = { event = "group-rebalancing" }
power_cut = { for = "200ms" }
)toml");
  EXPECT_EQ(result.verdict, Verdict::held) << (result.findings.empty() ? "" : result.findings[0].what);
  EXPECT_GT(result.virtual_time, std::chrono::seconds{60});
}

TEST(GroupReport, HasAColumnForEachGroupAsWideAsItsName) {
  RunResult result;
  result.groups.resize(2);
  result.groups[0] = {.name = "billing", .protocol = "eager", .generations = 7};
  result.groups[0].watched = std::chrono::seconds{40};
  result.groups[0].rebalancing = std::chrono::seconds{1};
  result.groups[1] = {.name = "audit-of-everything", .protocol = "consumer", .generations = 12};
  const std::string report = text_report({}, result, {.wall_seconds = 0, .verbose = false, .command = "squall"});
  EXPECT_THAT(report, testing::HasSubstr("  consumer groups, until the heal            billing  audit-of-everything\n"));
  EXPECT_THAT(report, testing::HasSubstr("  generations or epochs                            7                   12\n"));
  EXPECT_THAT(report, testing::HasSubstr("  time in rebalance                            2.5 %                0.0 %\n"));
}

TEST(GroupRunOfBothProtocols, TheGroupChangesItsProtocolAndLosesNothing) {
  const RunResult result = run_members(classic, R"toml(
[[workload]]
consume = "orders"
name = "new members"
group = "billing"
protocol = "consumer"
clients = 2
start = "3s"
stop = "9s"
)toml");
  EXPECT_EQ(result.verdict, Verdict::held) << (result.findings.empty() ? "" : result.findings[0].what);
  ASSERT_EQ(result.groups.size(), 1U);
  EXPECT_EQ(result.groups[0].protocol, "eager+consumer");
  EXPECT_GE(result.groups[0].generations, 3U);
}

TEST(GroupRunWithCorruption, ReportsThatTheFinalDeliveryCheckIsWaived) {
  constexpr std::string_view text = R"toml(
title = "x"
cluster = { brokers = 3, controllers = 1, config = { "offsets.topic.num.partitions" = 1, "offsets.topic.replication.factor" = 1 } }
topic = [{ name = "orders", partitions = 1, replication = 1 }]
workload = [{ produce = "orders", rate = "5/s" }, { consume = "orders", group = "billing" }]
fault = [{ at = "5s", bit_rot = { node = "leader(orders/0)", file = "segment", field = "records" } }]
run = { duration = "6s" }
)toml";
  const auto scenario = parse_scenario(text, "x.toml", "x");
  ASSERT_TRUE(scenario.has_value()) << scenario.error().to_string();
  const RunResult result = run_scenario(*scenario, {}).value_or(RunResult{});
  const auto waiver = std::ranges::find(result.impact.waived, "group_coordinator_offline", &Waiver::rule);
  ASSERT_NE(waiver, result.impact.waived.end());
  EXPECT_THAT(waiver->checks, testing::Contains("delivered_at_least_once"));
}

}  // namespace
}  // namespace squall::scenarios
