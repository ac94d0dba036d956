// Whole runs with transactions.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "reports/run/impact_report.h"
#include "sim/targets/sim/run_scenario.h"

namespace squall::scenarios {
namespace {

using testing::HasSubstr;

// `cluster` and `rest` are the lines after [cluster] and after the first workload.
RunResult run_orders(std::string_view cluster, std::string_view rest) {
  const std::string text = fmt::format(R"(title = "t"
[run]
duration = "8s"
[[topic]]
name = "orders"
partitions = 2
[[topic]]
name = "invoices"
[cluster]
config."transaction.state.log.num.partitions" = 1
config."offsets.topic.num.partitions" = 1
config."group.initial.rebalance.delay.ms" = 0
{}
[[workload]]
transactions = "orders"
{}
)",
                                       cluster, rest);
  const auto scenario = parse_scenario(text, "x.toml", "x");
  EXPECT_TRUE(scenario.has_value()) << scenario.error().to_string();
  if (!scenario) return {};
  const auto result = run_scenario(*scenario, {});
  EXPECT_TRUE(result.has_value()) << result.error().to_string();
  return result.value_or(RunResult{});
}

std::string first_violation(const RunResult& result) {
  return result.findings.empty() ? "" : fmt::format("{}: {}", result.findings[0].check, result.findings[0].what);
}

TransactionCounts counts_of(const RunResult& result) { return result.impact.transactions.value_or(TransactionCounts{}); }

TEST(TransactionRun, EveryCheckComparesSomethingUnderBothProtocols) {
  for (const int version : {1, 2}) {
    const RunResult result = run_orders(fmt::format("transaction_version = {}", version), R"(abort = "20%"
zombie = "20%"
transaction_timeout = "500ms"
[[workload]]
transactions = "invoices"
input = "orders"
abort = "20%")");
    EXPECT_EQ(result.verdict, Verdict::held) << first_violation(result);
    for (const std::string_view name : {"transactions_atomic", "reads_committed", "exactly_once", "zombies_fenced",
                                        "producer_epochs_valid", "no_hanging_transaction", "transactions_progress"}) {
      EXPECT_GT(std::ranges::find(result.checks, name, &CheckResult::name)->compared, 0U) << name;
    }
    EXPECT_GT(counts_of(result).aborted, 0);
    EXPECT_GT(counts_of(result).producers_fenced, 0);
    EXPECT_GT(counts_of(result).records_read, 0);
    EXPECT_THAT(impact_text(result.impact, Detail::normal), HasSubstr("0 torn, 0 lost, 0 aborted reads"));
  }
}

constexpr std::string_view late_end_txn = R"(transaction_size = 6
work = "100ms"
abort = "50%"
request_timeout = "200ms"
[[fault]]
at = "500ms"
request_delay = { node = "client.1", api = "EndTxn", rate = "50%", by = "450ms", for = "7s" }
)";

TEST(TransactionRun, ALateEndTxnTearsTransactionsOnlyUnderTheOldProtocol) {
  const RunResult old = run_orders("transaction_version = 1", late_end_txn);
  EXPECT_EQ(old.verdict, Verdict::held) << first_violation(old);
  EXPECT_GT(counts_of(old).torn + counts_of(old).aborted_reads, 0);
  const RunResult fixed = run_orders("transaction_version = 2", late_end_txn);
  EXPECT_EQ(fixed.verdict, Verdict::held) << first_violation(fixed);
  EXPECT_EQ(counts_of(fixed).torn + counts_of(fixed).aborted_reads + counts_of(fixed).lost, 0);
  EXPECT_THAT(fixed.impact.waived, testing::IsEmpty());
}

TEST(TransactionRun, ALateMarkerTearsTransactionsOnlyUnderTheOldProtocol) {
  constexpr std::string_view late_markers = R"(transaction_size = 6
work = "100ms"
abort = "50%"
[[fault]]
at = "500ms"
request_delay = { node = "all.brokers", api = "WriteTxnMarkers", rate = "40%", by = "450ms", for = "7s" }
)";
  const std::string cluster = "brokers = 3\ncontrollers = 1\nconfig.\"request.timeout.ms\" = 200\n";
  const RunResult old = run_orders(cluster + "transaction_version = 1", late_markers);
  EXPECT_EQ(old.verdict, Verdict::held) << first_violation(old);
  EXPECT_GT(counts_of(old).torn + counts_of(old).aborted_reads, 0);
  const RunResult fixed = run_orders(cluster + "transaction_version = 2", late_markers);
  EXPECT_EQ(fixed.verdict, Verdict::held) << first_violation(fixed);
  EXPECT_THAT(fixed.impact.waived, testing::IsEmpty());
}

TEST(TransactionRun, AScenarioCanBoundPermittedAnomalies) {
  const RunResult result =
      run_orders("transaction_version = 1", fmt::format("{}[expect]\ntorn_max = 0\naborted_reads_max = 0", late_end_txn));
  EXPECT_THAT(first_violation(result), HasSubstr("_max is 0"));
}

RunResult run_passing_transactions(const std::string& text) {
  RunResult result = run_scenario(parse_scenario(text, "x.toml", "x").value(), {}).value();
  EXPECT_EQ(result.verdict, Verdict::held) << first_violation(result);
  return result;
}

const CheckResult& result_of(const RunResult& result, std::string_view check) {
  return *std::ranges::find(result.checks, check, &CheckResult::name);
}

TEST(TransactionRun, AFollowerThatRestartsAtTheLogStartWaivesNoTransaction) {
  const RunResult result = run_passing_transactions(R"toml(title = "t"
cluster  = { brokers = 3, controllers = 1, config = { "log.retention.check.interval.ms" = 200 } }
topic    = [{ name = "orders", replication = 3, config = { "retention.bytes" = 20000, "segment.bytes" = 4096 } }]
workload = [{ transactions = "orders", rate = "15/s" }]
fault    = [{ at = "1s", restart = { node = "follower(orders/0)", for = "8s" } }]
run      = { duration = "10s" }
)toml");
  EXPECT_GT(result_of(result, "transactions_atomic").compared, 100U);
  for (const char* check : {"transactions_atomic", "reads_committed", "zombies_fenced", "producer_epochs_valid",
                            "no_hanging_transaction", "transactions_progress"})
    EXPECT_EQ(result_of(result, check).waived, 0U) << check;
}

TEST(TransactionRun, AFaultWithoutEffectWaivesNothingInACompactedTopic) {
  const RunResult result = run_passing_transactions(R"toml(title = "t"
cluster  = { brokers = 3, controllers = 1 }
topic    = [{ name = "orders", replication = 3, config = { "cleanup.policy" = "compact", "delete.retention.ms" = 30000 } }]
workload = [{ transactions = "orders", rate = "10/s" }]
fault    = [{ at = "9s", pause = { node = "client.1", for = "1ms" } }]
expect   = { faults_min = 0 }
run      = { duration = "10s", heal = "30s" }
)toml");
  EXPECT_GE(result_of(result, "acknowledged_survive").compared, static_cast<std::uint64_t>(counts_of(result).committed));
  EXPECT_THAT(result.checks, testing::Each(testing::Field(&CheckResult::waived, 0U)));
}

// About 50 transactions write payments, and 20 write scratch.
TEST(TransactionRun, ALossWaivesNoTransactionOfAnotherTopic) {
  const RunResult result = run_passing_transactions(R"toml(title = "t"
cluster  = { brokers = 3, controllers = 1, config = { "min.insync.replicas" = 1 } }
topic    = [{ name = "payments", replication = 3 }, { name = "scratch", replication = 1 }]
workload = [{ transactions = "payments", rate = "10/s", stop = "5s" }, { transactions = "scratch", rate = "2/s" }]
fault    = [{ at = "9s", power_cut = { node = "leader(scratch/0)", for = "500ms" } }]
run      = { duration = "10s" }
)toml");
  EXPECT_GT(counts_of(result).torn, 0);
  EXPECT_GE(result_of(result, "transactions_atomic").waived, static_cast<std::uint64_t>(counts_of(result).torn));
  EXPECT_LT(result_of(result, "transactions_atomic").waived, 25U);
  EXPECT_GT(result_of(result, "transactions_atomic").compared, 45U);
}

TEST(TransactionRun, ExhaustedEpochsAreReplaced) {
  const RunResult result = run_orders("config.\"squall.transaction.initial.epoch\" = 32764", "");
  EXPECT_EQ(result.verdict, Verdict::held) << first_violation(result);
  EXPECT_THAT(result.reached, testing::Contains(testing::Pair("client: EndTxn returns a new producer id", testing::Gt(0U))));
}

TEST(TransactionRun, CompactionKeepsEveryCommittedRecord) {
  const RunResult result = run_orders(R"(config."log.cleanup.policy" = "compact"
config."log.segment.bytes" = 2048
config."log.cleaner.backoff.ms" = 200
config."log.cleaner.delete.retention.ms" = 500)",
                                      "abort = '40%'\n[[workload]]\ntransactions = 'invoices'\ninput = 'orders'");
  EXPECT_EQ(result.verdict, Verdict::held) << first_violation(result);
  EXPECT_THAT(result.event_counts, testing::Contains(testing::Key("log-cleaned")));
  EXPECT_GE(std::ranges::find(result.checks, "acknowledged_survive", &CheckResult::name)->compared,
            static_cast<std::uint64_t>(counts_of(result).committed));
}

// The waiver looks only at the brokers' settings, so `controller_config` turns verification off on the single node without it.
TEST(TransactionRun, ALateProduceHangsOnlyWithoutVerification) {
  constexpr std::string_view late_produce = R"(stop = "2s"
request_timeout = "200ms"
delivery_timeout = "200ms"
[[fault]]
at = "1s"
request_delay = { node = "client.1", api = "Produce", rate = 1, by = "3s", for = "5s" })";
  const auto run_with = [&](std::string_view verifies) {
    return run_orders(
        fmt::format("transaction_version = 1\ncontroller_config.'transaction.partition.verification.enable' = {}", verifies),
        late_produce);
  };
  EXPECT_EQ(first_violation(run_with("true")), "");
  EXPECT_THAT(first_violation(run_with("false")), HasSubstr("no_hanging_transaction: the last stable offset of orders/"));
}

// The heal sets the coordinator's clock back by 40 minutes, while an abandoned transaction is open.
TEST(TransactionRun, AnAbandonedTransactionTimesOutAfterTheClockIsCorrected) {
  const RunResult result = run_orders("", R"(clients = 8
rate = "2/s"
abandon = "50%"
transaction_timeout = "5s"
[[fault]]
every = "1s"
clock_jump = { node = "any.broker", by = "5m" })");
  EXPECT_EQ(result.verdict, Verdict::held) << first_violation(result);
}

TEST(TransactionRun, ARunWithTooFewCommitsIsInconclusive) {
  const RunResult result = run_orders("", "abort = 1\n[expect]\ncommitted_min = 20");
  EXPECT_EQ(result.verdict, Verdict::did_nothing) << first_violation(result);
  EXPECT_THAT(result.gates, testing::Contains(HasSubstr("of at least 20 transactions were committed")));
}

TEST(TransactionRun, AProducerThatCannotCommitAfterTheHealFails) {
  const RunResult result = run_orders("config.\"message.max.bytes\" = 2000", "record_size = 4000\nrate = '1/s'");
  EXPECT_THAT(first_violation(result), HasSubstr("transactions_progress: client-1 commits no transaction"));
}

}  // namespace
}  // namespace squall::scenarios
