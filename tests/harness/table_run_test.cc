// Whole runs with keyed tables.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "sim/scenario/language/parse.h"
#include "sim/targets/sim/run_scenario.h"

namespace squall::scenarios {
namespace {

constexpr std::string_view small_table = R"toml(
title = "x"
[run]
duration = "3s"
[cluster.config]
"log.cleaner.backoff.ms" = 200
"transaction.state.log.num.partitions" = 1
[[topic]]
name = "users"
[topic.config]
"cleanup.policy" = "compact"
"segment.bytes" = 1024
"min.compaction.lag.ms" = 300
"delete.retention.ms" = 300
[[workload]]
table = "users"
keys = "uniform(1, 5)"
batch_size = 256
restore_interval = "300ms"
)toml";

RunResult run_small_table(std::string_view lines) {
  const auto scenario = parse_scenario(std::string{small_table} + std::string{lines}, "x.toml", "x");
  EXPECT_TRUE(scenario.has_value()) << scenario.error().to_string();
  return scenario ? run_scenario(*scenario, {}).value_or(RunResult{}) : RunResult{};
}

TEST(TableRun, EveryCheckComparesSomething) {
  for (const std::string_view lines : {"", "transaction_size = 3\n"}) {
    const RunResult result = run_small_table(lines);
    EXPECT_EQ(result.verdict, Verdict::held) << (result.findings.empty() ? "" : result.findings.front().what);
    for (const CheckResult& check : result.checks) {
      const bool is_its_check = check.name.starts_with("table_") || check.name.starts_with("compaction_");
      EXPECT_TRUE(!is_its_check || check.compared > 0) << check.name << " " << lines;
    }
    EXPECT_EQ(summary_of(result.impact), "0 of 5 table keys lost their last write");
  }
}

TEST(TableRun, KeysThatAWipeDestroysAreImpactAndNoViolation) {
  const RunResult result = run_small_table("deletes = '0%'\nstop = '1s'\n[[fault]]\nat = '2s'\nwipe = { for = '100ms' }\n");
  EXPECT_EQ(result.verdict, Verdict::held) << (result.findings.empty() ? "" : result.findings.front().what);
  EXPECT_EQ(summary_of(result.impact), "5 of 5 table keys lost their last write; longest read outage 1.42s");
}

// Each segment roll and swap takes several syncs, so the cleaner is slower than the filler of `compaction_progresses`.
constexpr std::string_view table_on_hard_disk = R"toml(
title = "t"
[run]
duration = "3s"
[cluster]
hardware = "hdd-1g"
[cluster.config]
"log.cleaner.backoff.ms" = 100
"transaction.state.log.num.partitions" = 1
[[topic]]
name = "users"
config = { "cleanup.policy" = "compact", "segment.bytes" = 1024, "min.cleanable.dirty.ratio" = "0.3", "delete.retention.ms" = 0 }
[[workload]]
table = "users"
keys = "uniform(1, 20)"
batch_size = 256
rate = "20/s"
transaction_size = 2
)toml";

TEST(TableRun, FillerWaitsForASlowCleaner) {
  const auto scenario = parse_scenario(std::string{table_on_hard_disk}, "x.toml", "x");
  ASSERT_TRUE(scenario.has_value()) << scenario.error().to_string();
  const RunResult result = run_scenario(*scenario, {}).value_or(RunResult{});
  EXPECT_EQ(result.verdict, Verdict::held) << (result.findings.empty() ? "" : result.findings.front().what);
  const auto check = std::ranges::find(result.checks, "compaction_progresses", &CheckResult::name);
  EXPECT_TRUE(check != result.checks.end() && check->compared > 0);
}

// The check goes by the declared dirty ratio, so this change looks like a cleaner that has stopped.
std::string violation_of_stopped_cleaner(std::string_view fault, std::string_view topic = "") {
  std::string text{small_table};
  text.insert(text.find("[topic.config]"), topic);
  text += "[[fault]]\nat = '1s'\nalter_config = { topic = 'users', config = { 'min.cleanable.dirty.ratio' = '1' } }\n";
  if (!fault.empty()) text += "[[fault]]\nat = '2s'\n" + std::string{fault};
  const RunResult result = run_scenario(parse_scenario(text, "x.toml", "x").value(), {}).value();
  return result.findings.empty() ? "" : std::string{result.findings.front().check};
}

TEST(InsideWaiver, clock_was_ahead) { EXPECT_EQ(violation_of_stopped_cleaner("clock_jump = { by = '301s' }"), ""); }

TEST(OutsideWaiver, clock_was_ahead) {
  EXPECT_EQ(violation_of_stopped_cleaner("clock_jump = { by = '299s' }"), "compaction_progresses");
}

TEST(InsideWaiver, preload_outweighs_writes) { EXPECT_EQ(violation_of_stopped_cleaner("", "preload = '1100KiB'\n"), ""); }

TEST(OutsideWaiver, preload_outweighs_writes) {
  EXPECT_EQ(violation_of_stopped_cleaner("", "preload = '8KiB'\n"), "compaction_progresses");
}

TEST(InsideWaiver, table_replica_damaged) {
  EXPECT_EQ(violation_of_stopped_cleaner("bit_rot = { node = 'leader(users/0)', file = 'segment', field = 'records' }"), "");
}

TEST(OutsideWaiver, table_replica_damaged) { EXPECT_EQ(violation_of_stopped_cleaner(""), "compaction_progresses"); }

// The last replica loses a part of the compacted log that it has just copied, and with it a transaction's marker.
constexpr std::string_view lost_marker = R"toml(
title = "t"
[run]
duration = "4s"
[cluster]
brokers = 2
controllers = 1
[cluster.config]
"log.cleaner.backoff.ms" = 100
"transaction.state.log.num.partitions" = 1
"transaction.state.log.replication.factor" = 2
"transaction.state.log.min.isr" = 1
"broker.session.timeout.ms" = 300
"broker.heartbeat.interval.ms" = 50
[[topic]]
name = "users"
replication = 2
config = { "cleanup.policy" = "compact", "segment.bytes" = 8192, "unclean.leader.election.enable" = true, "delete.retention.ms" = 100, "min.cleanable.dirty.ratio" = "0.01" }
[[workload]]
table = "users"
keys = "uniform(1, 50)"
rate = "300/s"
batch_size = 256
transaction_size = 3
stop = "1s"
[[fault]]
at = "1500ms"
wipe = { node = "broker.2", for = "100ms" }
[[fault]]
on = { event = "isr-expanded", where = { partition = "users-0" } }
power_cut = { node = "broker.2", for = "100ms" }
[[fault]]
on = { event = "isr-expanded", where = { partition = "users-0" } }
wipe = { node = "broker.1", for = "2s" }
)toml";

TEST(TableRun, FinalRestoreEndsAtACompactionGapBeforeAHangingTransaction) {
  const Scenario scenario = parse_scenario(std::string{lost_marker}, "x.toml", "x").value();
  // About one seed in thirty cuts the log after such a gap.
  for (const std::uint64_t seed : {3U, 8U}) {
    RunOptions options;
    options.seed = seed;
    const RunResult result = run_scenario(scenario, options).value();
    EXPECT_EQ(result.verdict, Verdict::held) << (result.findings.empty() ? "" : result.findings.front().what);
  }
}

// The writers stop at 3 s. The run has a follower down for two seconds from `at`.
RunResult run_with_follower_restart(std::string_view at) {
  std::string text{small_table};
  text += "transaction_size = 3\nstop = '3s'\n[[fault]]\nat = '" + std::string{at} + "'\n";
  text += "restart = { node = 'follower(users/0)', for = '2s' }\n[cluster]\nbrokers = 3\ncontrollers = 1\n";
  const auto replace = [&text](std::string_view from, std::string_view to) { text.replace(text.find(from), from.size(), to); };
  replace("duration = \"3s\"", "duration = '7s'");
  replace("[topic.config]", "partitions = 1\nreplication = 3\n[topic.config]");
  const auto scenario = parse_scenario(text, "x.toml", "x");
  EXPECT_TRUE(scenario.has_value()) << scenario.error().to_string();
  return scenario ? run_scenario(*scenario, {}).value_or(RunResult{}) : RunResult{};
}

TEST(TableRun, AbsentReplicaWaivesNoCheckOfTransactions) {
  const RunResult result = run_with_follower_restart("500ms");
  EXPECT_EQ(result.verdict, Verdict::held) << (result.findings.empty() ? "" : result.findings.front().what);
  const auto names_check = [](const Waiver& one) { return std::ranges::count(one.checks, "table_aborts_hidden") > 0; };
  EXPECT_FALSE(std::ranges::any_of(result.impact.waived, names_check));
}

}  // namespace
}  // namespace squall::scenarios
