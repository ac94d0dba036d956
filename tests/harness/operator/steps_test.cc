// The effect of adding, removing and restarting brokers and of reassignments, with KRaft and in ZooKeeper mode.
#include "tests/harness/operator/incident.h"

namespace squall::scenarios {
namespace {

using namespace std::chrono_literals;
using namespace testing;

class OperatorStep : public TestWithParam<std::string> {};
INSTANTIATE_TEST_SUITE_P(Modes, OperatorStep, Values(kraft_mode, zookeeper_mode));

std::set<std::string> replicas_after(const Played& run, std::string_view entry, std::string_view partition = "orders-0") {
  return run.emitters(runtime::EventName::high_watermark_moved, partition, entry);
}

TEST(EnsembleStep, RollingRestartNeedsNoBroker) {
  const auto scenario = parse_scenario(R"(
title = "t"
cluster.ensemble = 3
workload = [{ znodes = "/a", rate = "10/s" }, { znodes = "/b", rate = "10/s" }]
fault = [{ at = "1s", rolling_restart = { node = "all.servers", for = "100ms" } }]
run.duration = "5s")",
                                       "test", "test");
  ASSERT_TRUE(scenario) << scenario.error().to_string();
  const RunResult result = run_scenario(*scenario, {}).value();
  EXPECT_EQ(result.verdict, Verdict::held);
  EXPECT_THAT(result.timeline, Contains(Field(&TimelineEntry::text, HasSubstr("done after"))));
}

// Broker 2 has uncommitted records, and learns from one metadata image that it is deposed and that the minimum is lower.
TEST(AlterConfigStep, DeposedLeaderDoesNotCommitUnderALowerMinIsr) {
  const auto scenario = parse_scenario(R"toml(title = "a deposed leader learns of a lower min ISR"
[cluster]
brokers = 2
controllers = 1
[cluster.config]
"broker.session.timeout.ms" = 1000
"broker.heartbeat.interval.ms" = 200
"replica.lag.time.max.ms" = 1000
"replica.fetch.wait.max.ms" = 100
[[topic]]
name = "orders"
partitions = 2
replication = 2
config = { "min.insync.replicas" = 2 }
[[workload]]
produce = "orders"
rate = "20/s"
[[fault]]
at = "1s"
partition = { from = "broker.1", to = "broker.2", for = "8s" }
[[fault]]
at = "3.5s"
partition = { from = "broker.2", to = "all.controllers", for = "4s" }
[[fault]]
at = "5.5s"
alter_config = { topic = "orders", config = { "min.insync.replicas" = 1 } }
[expect]
read_min = 0
full_isr_after_heal = "< 10s"
[run]
duration = "12s"
)toml",
                                       "test", "test");
  ASSERT_TRUE(scenario) << scenario.error().to_string();
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    RunOptions options;
    options.seed = seed;
    const RunResult result = run_scenario(*scenario, options).value();
    for (const Finding& finding : result.findings) ADD_FAILURE() << "seed " << seed << ": " << finding.what;
  }
}

TEST_P(OperatorStep, AddedBrokerTakesOverAPartition) {
  const Played run{{.cluster = GetParam(),
                    .rest = fault_at("1s", "add_broker = {}") +
                            fault_after("add_broker#1", "reassign = { partition = 'orders/0', to = [4] }") +
                            fault_after("reassign#2", "pause = { node = 'leader(orders/0)' }") +
                            fault_at("0s", "crash = { node = 'broker.4' }")}};
  EXPECT_THAT(replicas_after(run, "reassign#2: done"), ElementsAre("broker-4"));
  EXPECT_THAT(run.emitters(runtime::EventName::log_removed, "orders-0", "reassign#2"), SizeIs(3));
  EXPECT_EQ(run.entry("pause#3: broker-4").at, run.entry("reassign#2: done").at);
  EXPECT_EQ(run.entry("crash#4").fault, 0U) << "the broker did not exist yet";
}

TEST_P(OperatorStep, ThrottleSlowsTheCopyAndIsRemoved) {
  const Played run{
      {.cluster = GetParam() + "\nconfig.replica.fetch.max.bytes = 10000",
       .topic = "",
       .producer = "rate = '500KB/s'\nrecord_size = '10KB'\nstop = '1s'",
       .rest = fault_at("0s", "add_broker = {}") +
               fault_at("3s", "reassign = { partition = 'orders', to = [4], throttle = '100KB/s' }") +
               fault_after("reassign#2",
                           "alter_config = { topic = 'orders', config.leader.replication.throttled.replicas = '*' }") +
               fault_after("alter_config#3", "reassign = { partition = 'orders', to = [1] }") +
               fault_after("reassign#4", "alter_config = { broker = 1, config.leader.replication.throttled.rate = 200000 }") +
               fault_after("alter_config#5", "reassign = { partition = 'orders', to = [2] }"),
       .seconds = 15}};
  EXPECT_THAT(run.entry("reassign#2").lasts, AllOf(Gt(4s), Lt(7s))) << "500 KB at 100 KB/s";
  EXPECT_LT(run.entry("reassign#4").lasts, 1500ms) << "the rate is gone";
  EXPECT_THAT(run.entry("reassign#6").lasts, AllOf(Gt(2s), Lt(4s))) << "the broker's own rate applies";
}

TEST_P(OperatorStep, RemovedBrokerIsDrainedAndLeavesTheSelectors) {
  const Played run{{.cluster = GetParam(),
                    .consumer = "group = 'g'",
                    .rest = fault_at("1s", "add_broker = {}") +
                            fault_after("add_broker#1", "remove_broker = { node = 'broker.1' }") +
                            fault_after("remove_broker#2", "rolling_restart = {}") +
                            fault_after("remove_broker#2", "slow_cpu = { node = 'broker.2' }")}};
  for (const std::string_view partition : {"orders-0", "__consumer_offsets-0", "__consumer_offsets-1"}) {
    EXPECT_THAT(run.emitters(runtime::EventName::log_removed, partition, "remove_broker#2"), ElementsAre("broker-1"));
  }
  EXPECT_THAT(run.emitters(runtime::EventName::node_started, "", "remove_broker#2: done"),
              ElementsAre("broker-2", "broker-3", "broker-4"));
  EXPECT_THAT(run.entry("slow_cpu#4").text, HasSubstr("broker-2"));
}

TEST_P(OperatorStep, DeadBrokerCanBeReplaced) {
  const Played run{{.cluster = GetParam(),
                    .rest = fault_at("1s", "crash = { node = 'broker.3', for = '1h' }") + fault_at("1s", "add_broker = {}") +
                            fault_after("add_broker#2", "remove_broker = { node = 'broker.3', throttle = '1MB' }"),
                    .seconds = 30}};
  EXPECT_LT(run.entry("remove_broker#3: done").at, run.series.begun() + 30s);
  EXPECT_THAT(run.emitters(runtime::EventName::node_started, "", "crash#1"), ElementsAre("broker-4"));
}

// The pause keeps the broker registered after the step has found it empty.
TEST_P(OperatorStep, RemovedBrokerStartsAgainForTheOnlyReplicaOfANewPartition) {
  const std::string admins =
      "[[workload]]\nadmin = 'orders'\noperations = ['create-topic']\nrate = '20/s'\ntopics = 50\nclients = 4\n"
      "topic_replication = 1\nstart = '3s'\nstop = '3600ms'\n";
  const Played run{{.cluster = GetParam(),
                    .topic = "replication = 2",
                    .rest = admins + fault_at("1s", "reassign = { partition = 'orders/0', to = [1, 2] }") +
                            fault_at("2900ms", "pause = { node = 'broker.3', for = '2s' }") +
                            fault_at("3s", "remove_broker = { node = 'broker.3' }")}};
  EXPECT_LT(run.entry("broker-3 starts again").at, run.entry("remove_broker#3: done").at);
}

// The restarts make broker 1 the controller. New partitions get two dead replicas, and the slow ensemble keeps both in the ISR
// for a while after they are unregistered.
TEST(RemoveBrokerStep, BrokerStartsAgainIfItBecomesTheLastInSyncReplicaAfterItsSessionEnds) {
  std::string rest =
      "[[workload]]\nadmin = 'orders'\noperations = ['create-topic']\nrate = '20/s'\ntopics = 50\nclients = 4\n"
      "topic_replication = 2\nstart = '3s'\nstop = '3600ms'\n";
  for (const int broker : {2, 3}) {
    rest += fault_at("0s", fmt::format("restart = {{ node = 'broker.{}', for = '500ms' }}", broker));
    rest += fault_at("2900ms", fmt::format("crash = {{ node = 'broker.{}', for = '9s' }}", broker));
  }
  rest += fault_at("1s", "reassign = { partition = 'orders/0', to = [1] }");
  rest += fault_at("3s", "remove_broker = { node = 'broker.3' }");
  rest += fault_at("5s", "latency = { from = 'broker.1', to = 'zookeeper.1', add = '100ms', for = '5s' }");
  const Played run{{.cluster = zookeeper_mode + "\nconfig.zookeeper.session.timeout.ms = 4000",
                    .topic = "replication = 1",
                    .rest = rest,
                    .seconds = 12}};
  EXPECT_LT(run.entry("broker-3 starts again").at, run.entry("remove_broker#6: done").at);
}

TEST_P(OperatorStep, OnlyAHastyRollingRestartBlocksWrites) {
  const auto silent_seconds = [](const std::string& wait) {
    const Played run{{.cluster = GetParam(),
                      .topic = "replication = 3\nconfig.min.insync.replicas = 2",
                      .rest = fault_at("1s", "rolling_restart = { for = '5s', pause = '1s', wait = '" + wait + "' }"),
                      .seconds = 22}};
    EXPECT_THAT(run.emitters(runtime::EventName::node_started, "", "rolling_restart#1"), SizeIs(3));
    return std::ranges::count(run.points("acknowledged"), 0);
  };
  EXPECT_EQ(silent_seconds("isr"), 0);
  EXPECT_GT(silent_seconds("none"), 3);
}

TEST_P(OperatorStep, LossIsPermittedIfAMoveKeepsOnlyAReplicaThatLostPower) {
  const Played run{{.cluster = GetParam(),
                    .rest = fault_at("2s", "power_cut = { node = 'broker.2', kept = 0, torn = 0, for = '3s' }") +
                            fault_at("2s", "reassign = { partition = 'orders', to = [2] }"),
                    .seconds = 25}};
  EXPECT_THAT(replicas_after(run, "all faults are healed"), ElementsAre("broker-2"));
}

TEST(OperatorOutcome, RejectedStepAndItsSuccessorMakeTheRunInconclusive) {
  const Played run{{.rest = fault_at("1s", "delay = '3s'\nadd_broker = {}") + fault_at("2s", "remove_broker = {}") +
                            fault_after("remove_broker#2", "rolling_restart = {}")},
                   Verdict::did_nothing};
  EXPECT_THAT(run.gates,
              ElementsAre(HasSubstr("was rejected: too few brokers"), HasSubstr("\"rolling_restart#3\" never started")));
  EXPECT_EQ(run.entry("remove_broker#2: rejected").kind, EntryKind::fault);
}

TEST(OperatorOutcome, StuckMoveOfAnUnrepairablePartitionMakesTheRunInconclusive) {
  const Played run{{.topic = "config = { 'flush.messages' = 1 }",
                    .producer = "rate = '2/s'",
                    .rest = fault_at("2s", "bit_rot = { node = 'leader(orders/0)', file = 'segment', field = 'records' }") +
                            fault_at("3s", "reassign = { partition = 'orders', to = [1, 2, 3], throttle = '1B/s' }"),
                    .seconds = 4},
                   Verdict::did_nothing};
  EXPECT_THAT(run.gates, testing::Contains(HasSubstr("orders/0 cannot be repaired after a storage fault")));
}

TEST(OperatorOutcome, UnfinishedStepFailsTheRun) {
  const Played run{{.cluster = kraft_mode + "\nconfig.replica.fetch.max.bytes = 100",
                    .topic = "",
                    .producer = "rate = '5/s'",
                    .rest = fault_at("5s", "reassign = { partition = 'orders', to = [1, 2], throttle = 1 }")},
                   Verdict::failed};
  EXPECT_EQ(run.findings.at(0).check, "steps_finish");
  EXPECT_THAT(run.findings.at(0).what, HasSubstr("orders/0 to catch up under the throttle"));
}

}  // namespace
}  // namespace squall::scenarios
