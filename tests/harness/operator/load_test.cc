// Rates, racks and slow partitions of workloads, and the shipped examples.
#include <filesystem>

#include "sim/scenario/plan/rate_schedule.h"
#include "sim/targets/sim/run_scenario.h"
#include "tests/harness/operator/incident.h"
#include "tests/harness/scenario_file.h"

namespace squall::scenarios {
namespace {

using namespace std::chrono_literals;
using namespace testing;

TEST(Load, RateFollowsStepsAndRamps) {
  const Played run{{.producer = "clients = 2\nrate = '20/s'\nrecord_size = 100\n"
                                "rate_changes = [{ at = '2s', to = '22KB/s', over = '2s' }, { at = '5s', to = '50/s' }]"}};
  std::size_t second = 1;
  for (const int expected : {20, 70, 170, 220, 50, 50}) {
    EXPECT_THAT(run.points("acknowledged").at(second++), AllOf(Gt(expected - 20), Lt(expected + 20)));
  }
}

TEST(Load, LongIntervalIsShortenedByAStep) {
  const RateSchedule schedule{100, std::vector<RateChange>{{.at = 5s, .to = 10'000}}, 1};
  EXPECT_EQ(schedule.interval_at(0s), 5050ms);
  EXPECT_EQ(schedule.final_interval(), 100ms);
}

TEST(Load, ByteRateUsesTheMeanRecordSize) {
  const Value rate = Incident{.producer = "rate = 'uniform(1MB/s, 2MB/s)'\nrecord_size = 'uniform(500, 1500)'"}
                         .parse()
                         .value()
                         .workloads[0]
                         .rate.value();
  EXPECT_THAT(rate.least() / 1'000, AllOf(Gt(980), Lt(1'020)));
  EXPECT_THAT(rate.greatest() / 1'000, AllOf(Gt(1'960), Lt(2'040)));
}

TEST(Load, OnlyTheSlowPartitionLags) {
  const Played run{{.topic = "partitions = 2",
                    .consumer = "group = 'g'\nclients = 2\npoll_records = 1\npartition_work = { 1 = '1s' }",
                    .seconds = 12}};
  EXPECT_THAT(run.points("lag").at(10), AllOf(Gt(80), Lt(120))) << "half of 200 records";
}

// The consumer can reach only broker 2, a follower, from 4 s on.
TEST(Load, ConsumerFetchesFromItsRackOnlyWithTheSelector) {
  const auto peak_lag = [](const std::string& selector) {
    const Played run{{.cluster = kraft_mode + "\nracks = 3\n" + selector,
                      .consumer = "rack = 'rack-2'\nstart = '3s'\nthink = '100ms'",
                      .rest = fault_at("0s", "reassign = { partition = 'orders', to = [1] }") +
                              fault_after("reassign#1", "reassign = { partition = 'orders', to = [1, 2] }") +
                              fault_at("4s", "partition = { from = 'client.2', to = 'broker.1', for = '1h' }"),
                      .seconds = 12}};
    return std::ranges::max(run.points("lag"));
  };
  EXPECT_LT(peak_lag("config.replica.selector.class = 'RackAwareReplicaSelector'"), 80);
  EXPECT_GT(peak_lag(""), 120);
}

TEST(Load, ConsumerReturnsToTheLeaderWhenItsFollowerStops) {
  const Played run{{.cluster = kraft_mode + "\nracks = 3\nconfig.replica.selector.class = 'RackAwareReplicaSelector'",
                    .topic = "replication = 3\npartitions = 3",
                    .consumer = "rack = 2\nthink = '100ms'",
                    .rest = fault_at("2s", "restart = { node = 'rack.2', for = '1h' }"),
                    .seconds = 12}};
  EXPECT_LT(std::ranges::max(run.points("lag")), 40);
  EXPECT_THAT(run.faults, ElementsAre(Field(&sim::FaultEntry::target, "broker-2"))) << "a restart skips clients";
}

TEST(Load, RackSelectorIncludesClients) {
  const Played run{
      {.cluster = kraft_mode + "\nracks = 3", .consumer = "rack = 2", .rest = fault_at("1s", "pause = { node = 'rack.2' }")}};
  EXPECT_THAT(run.faults,
              ElementsAre(Field(&sim::FaultEntry::target, "broker-2"), Field(&sim::FaultEntry::target, "client-2")));
}

TEST(Examples, PassWithTheirFirstSeed) {
  const char* folder = std::getenv("SQUALL_SCENARIOS");
  ASSERT_NE(folder, nullptr);
  int count = 0;
  for (const auto& file : std::filesystem::directory_iterator{std::filesystem::path{folder} / "examples"}) {
    // The quickstart is large, and has its own test.
    if (file.path().extension() != ".toml" || file.path().stem() == "quickstart") continue;
    const Scenario scenario = load_scenario_file(file.path()).value();
    RunOptions options;
    options.seed = scenario.run.first_seed;
    EXPECT_EQ(run_scenario(scenario, options).value().verdict, Verdict::held) << file.path();
    ++count;
  }
  EXPECT_GE(count, 12);
}

}  // namespace
}  // namespace squall::scenarios
