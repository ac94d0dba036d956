// Smaller scenarios: with a stand-in for runs that says of each scenario at once whether it fails.
#include "sim/search/shrink/shrink.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "sim/scenario/language/print.h"
#include "sim/scenario/plan/freeze.h"

namespace squall::scenarios {
namespace {

using std::chrono::seconds;

Scenario read_scenario(const std::string& text) {
  auto scenario = parse_scenario(text, "x.toml", "x");
  EXPECT_TRUE(scenario.has_value()) << scenario.error().to_string() << "\n" << text;
  return scenario.value_or(Scenario{});
}

// Fails when `bug` says so. Every fault fires when it says, on the node that it names; those that fire again do so `times`.
class Pretended final : public Trials {
 public:
  explicit Pretended(std::function<bool(const Scenario&)> bug) : bug_{std::move(bug)} {}

  static Failure failure_of(const Scenario& scenario, std::uint64_t seed, std::size_t times = 1) {
    Failure failure;
    failure.seed = seed;
    failure.check = "order_kept";
    failure.at = seconds{12};
    failure.under_way = seconds{11};
    for (std::size_t fault = 0; fault < scenario.faults.size(); ++fault) {
      const auto& node = scenario.faults[fault].node;
      const std::string struck = node && node->is_zookeeper() ? "zookeeper-2" : "broker-1";
      const FaultSpec& spec = scenario.faults[fault];
      const std::size_t count = !spec.every  ? 1
                                : spec.times ? std::min(times, static_cast<std::size_t>(spec.times->least()))
                                             : times;
      for (std::size_t time = 0; time < count; ++time) {
        const Duration at = std::max<Duration>(Duration{spec.at.least()}, seconds{1}) + seconds{time};
        failure.firings.push_back({fault, at, seconds{1}, {struck}, {}, {}});
      }
    }
    return failure;
  }

  std::vector<std::optional<Failure>> run(const std::vector<Trial>& trials, const Failure&, Wanted wanted) override {
    std::vector<std::optional<Failure>> failures(trials.size());
    for (std::size_t at = 0; at < trials.size() && spent() < 1; ++at) {
      ++runs;
      if (!bug_(trials[at].scenario)) continue;
      failures[at] = failure_of(trials[at].scenario, trials[at].seed, times);
      if (wanted == Wanted::first) break;
    }
    return failures;
  }
  [[nodiscard]] std::size_t batch_size() const override { return 1; }
  [[nodiscard]] double spent() const override { return static_cast<double>(runs) / 5'000; }

  std::size_t runs = 0;
  std::size_t times = 1;

 private:
  std::function<bool(const Scenario&)> bug_;
};

constexpr std::string_view large = R"toml(title = "large"
[cluster]
brokers = 3
controllers = 3
config = { "replica.lag.time.max.ms" = 2000, "log.segment.bytes" = "uniform(100000, 200000)" }
[[topic]]
name = "orders"
partitions = "uniform(2, 8)"
replication = 3
config = { "min.insync.replicas" = 2 }
[[topic]]
name = "other"
[[workload]]
produce = "orders"
clients = 3
rate = "400/s"
[[workload]]
produce = "other"
[[workload]]
consume = "orders"
[[fault]]
every = "exponential(2s)"
times = 4
crash = { node = "any.broker", for = "uniform(1s, 3s)" }
[[fault]]
at = "uniform(3s, 4s)"
disk_stall = { node = "broker.3" }
[swarm]
count = 12
between = "1s"
faults = ["pause", "loss", "restart"]
[expect]
available_after_heal = "< 10s"
acked_min = 100
)toml";

bool has(const Scenario& scenario, FaultKind kind) { return std::ranges::count(scenario.faults, kind, &FaultSpec::kind) > 0; }

TEST(Shrink, LeavesOnlyWhatTheFailureNeeds) {
  const Scenario scenario = read_scenario(std::string{large});
  Pretended trials{[](const Scenario& one) {
    return has(one, FaultKind::disk_stall) && std::ranges::count(one.workloads, WorkloadKind::consume, &WorkloadSpec::kind) > 0;
  }};
  const Shrunk shrunk = shrink(scenario, Pretended::failure_of(scenario, 5), trials, nullptr);
  EXPECT_TRUE(shrunk.complete);
  EXPECT_EQ(print_scenario(shrunk.scenario), R"(title = "large"

[[topic]]
name = "orders"

[[workload]]
consume = "orders"

[[fault]]
at = "1s"
disk_stall = {}

[run]
duration = "12s"
)");
  EXPECT_LT(trials.runs, 500U);
}

TEST(Shrink, KeepsAsManyNodesAndFaultsAsItTakes) {
  const Scenario scenario = read_scenario(std::string{large});
  Pretended trials{[](const Scenario& one) {
    const auto crashes = std::ranges::count(one.faults, FaultKind::crash, &FaultSpec::kind);
    return one.cluster.brokers >= 2 && !one.workloads.empty() && (crashes >= 2 || (crashes == 1 && one.faults[0].every));
  }};
  const Shrunk shrunk = shrink(scenario, Pretended::failure_of(scenario, 5), trials, nullptr);
  EXPECT_EQ(shrunk.scenario.cluster.brokers, 2);
  EXPECT_EQ(size_of(shrunk.scenario, 5).nodes, 3);
}

TEST(Shrink, WritesNothingDownThatTakesMoreLinesThanWhatMadeItFire) {
  const Scenario scenario = read_scenario(R"toml(title = "it takes five crashes"
[cluster]
brokers = 3
controllers = 1
[[fault]]
every = "uniform(1s, 2s)"
crash = {}
)toml");
  Pretended trials{[](const Scenario& one) {
    return std::ranges::any_of(one.faults,
                               [&](const FaultSpec& fault) { return (fault.every && !fault.times) || one.faults.size() >= 5; });
  }};
  trials.times = 5;
  const Scenario shrunk = shrink(scenario, Pretended::failure_of(scenario, 5, 5), trials, nullptr).scenario;
  ASSERT_EQ(shrunk.faults.size(), 1U);
  EXPECT_TRUE(shrunk.faults[0].every);
  EXPECT_EQ(shrunk.cluster.brokers, 1) << "what can be left out besides is";
}

TEST(Shrink, LeavesTheClusterThatAMissedBoundWasWrittenFor) {
  const Scenario scenario = read_scenario(R"toml(title = "restarts hardly show"
[cluster]
brokers = 3
controllers = 3
config = { "broker.session.timeout.ms" = 2000 }
[[topic]]
name = "orders"
replication = 3
config = { "min.insync.replicas" = 2 }
[[workload]]
produce = "orders"
rate = "200/s"
request_timeout = "2s"
[[workload]]
consume = "orders"
[[fault]]
at = "3s"
restart = { node = "broker.1", for = "3s" }
[[fault]]
at = "9s"
restart = { node = "broker.2", for = "3s" }
[expect]
unavailable_max = "< 2500ms"
available_after_heal = "< 20s"
events = { isr-expanded = "<= 15" }
)toml");
  Pretended trials{[](const Scenario& one) {
    return one.expect.unavailable_max && has(one, FaultKind::restart) &&
           std::ranges::count(one.workloads, WorkloadKind::produce, &WorkloadSpec::kind) > 0;
  }};
  const Scenario shrunk = shrink(scenario, Pretended::failure_of(scenario, 5), trials, nullptr).scenario;
  EXPECT_EQ(shrunk.faults.size(), 1U);
  EXPECT_EQ(shrunk.workloads.size(), 1U);
  EXPECT_FALSE(shrunk.expect.available_after_heal);
  EXPECT_TRUE(shrunk.expect.events.empty());
  EXPECT_EQ(shrunk.cluster.brokers, 3);
  EXPECT_EQ(shrunk.cluster.controllers, 3);
  EXPECT_EQ(shrunk.cluster.config.size(), 1U);
  ASSERT_EQ(shrunk.topics.size(), 1U);
  EXPECT_EQ(shrunk.topics[0].replication, 3);
  EXPECT_EQ(shrunk.workloads[0].request_timeout, scenario.workloads[0].request_timeout);
  ASSERT_TRUE(shrunk.workloads[0].rate);
  EXPECT_EQ(shrunk.workloads[0].rate->least(), scenario.workloads[0].rate->least()) << "a slow one misses it without a fault";
}

TEST(Shrink, LeavesTheTimeThatACorrectClusterHasAfterTheHeal) {
  const Scenario scenario = read_scenario(R"toml(title = "slow to come back"
[[topic]]
name = "orders"
[[workload]]
consume = "orders"
group = "billing"
[[fault]]
at = "3s"
crash = {}
[expect]
groups_settle_after_heal = "< 40s"
[run]
heal = "45s"
)toml");
  Pretended trials{[](const Scenario& one) { return has(one, FaultKind::crash); }};
  const Scenario alone = shrink(scenario, Pretended::failure_of(scenario, 5), trials, nullptr).scenario;
  EXPECT_EQ(alone.run.heal, seconds{45});
  EXPECT_FALSE(alone.expect.groups_settle_after_heal) << "there is no group";
  Pretended with_group{[](const Scenario& one) {
    return has(one, FaultKind::crash) && std::ranges::count(one.workloads, "billing", &WorkloadSpec::group) > 0;
  }};
  const Scenario group = shrink(scenario, Pretended::failure_of(scenario, 5), with_group, nullptr).scenario;
  EXPECT_TRUE(group.expect.groups_settle_after_heal);
}

TEST(Shrink, WritesDownTheFaultThatABranchAdded) {
  const Scenario scenario = read_scenario("title = \"t\"\n[swarm]\ncount = 1\nbetween = \"1s\"\nfaults = [\"crash\"]\n");
  Failure failure = Pretended::failure_of(scenario, 5);
  failure.forked = true;
  failure.firings = {{0, seconds{1}, seconds{1}, {"broker-1"}, {}, {}}, {0, seconds{4}, seconds{1}, {"broker-1"}, {}, {}}};
  Pretended trials{[](const Scenario& one) { return one.faults.size() == 2; }};
  const Scenario shrunk = shrink(scenario, failure, trials, nullptr).scenario;
  EXPECT_FALSE(shrunk.swarm);
  EXPECT_EQ(shrunk.faults.size(), 2U);
}

TEST(Shrink, LeavesHowMembersComeAndGoWhereRebalancesAreCounted) {
  const Scenario scenario = read_scenario(R"toml(title = "static members come back unnoticed"
[[topic]]
name = "orders"
[[workload]]
produce = "orders"
[[workload]]
consume = "orders"
group = "billing"
clients = 4
instance_ids = true
stay = "10s"
[expect]
events = { group-rebalancing = 4 }
)toml");
  Pretended trials{[](const Scenario& one) {
    return !one.expect.events.empty() && std::ranges::count(one.workloads, "billing", &WorkloadSpec::group) > 0;
  }};
  const Scenario shrunk = shrink(scenario, Pretended::failure_of(scenario, 5), trials, nullptr).scenario;
  ASSERT_EQ(shrunk.workloads.size(), 1U);
  EXPECT_EQ(shrunk.workloads[0].instance_ids, scenario.workloads[1].instance_ids);
  EXPECT_EQ(shrunk.workloads[0].clients, scenario.workloads[1].clients);
}

TEST(Shrink, LeavesOutBrokersBesideAnEnsembleAndServersOfIt) {
  const Scenario scenario = read_scenario(R"toml(title = "brokers and their ensemble"
[cluster]
ensemble = 5
brokers = 4
[[topic]]
name = "orders"
[[workload]]
produce = "orders"
[[fault]]
every = "exponential(2s)"
crash = { node = "zookeeper.leader" }
)toml");
  Pretended trials{
      [](const Scenario& one) { return one.cluster.brokers >= 2 && one.cluster.ensemble >= 3 && has(one, FaultKind::crash); }};
  const Shrunk shrunk = shrink(scenario, Pretended::failure_of(scenario, 5), trials, nullptr);
  EXPECT_EQ(shrunk.scenario.cluster.brokers, 2);
  EXPECT_EQ(shrunk.scenario.cluster.ensemble, 3);
  EXPECT_EQ(size_of(shrunk.scenario, 5).nodes, 5);
  ASSERT_EQ(shrunk.scenario.faults.size(), 1U);
  EXPECT_EQ(shrunk.scenario.faults[0].node->to_string(), "zookeeper.leader") << "a role says more than a node";
}

TEST(Shrink, LeavesFaultsInZooKeeperModeOnTheNodesThatTheyName) {
  const Scenario scenario = read_scenario(R"toml(title = "the third broker may control"
[cluster]
ensemble = 3
brokers = 3
[[fault]]
at = "3s"
crash = { node = "controller.3" }
)toml");
  Pretended trials{
      [](const Scenario& one) { return one.cluster.brokers == 3 && one.cluster.ensemble > 0 && has(one, FaultKind::crash); }};
  const Shrunk shrunk = shrink(scenario, Pretended::failure_of(scenario, 5), trials, nullptr);
  ASSERT_EQ(shrunk.scenario.faults.size(), 1U);
  EXPECT_EQ(shrunk.scenario.faults[0].node->to_string(), "controller.3");
}

TEST(Shrink, EndsAMigrationBeforeItsOperatorWouldHaveTurnedBack) {
  const Scenario scenario = read_scenario(R"toml(title = "there and back"
[cluster]
ensemble = 3
brokers = 3
controllers = 3
[migration]
at = "5s"
back_at = "40s"
)toml");
  Pretended trials{[](const Scenario& one) { return one.migration.has_value(); }};
  const Scenario shrunk = shrink(scenario, Pretended::failure_of(scenario, 5), trials, nullptr).scenario;
  EXPECT_EQ(shrunk.run.duration, seconds{12});
  EXPECT_FALSE(shrunk.migration->back_at);
}

TEST(Shrink, LeavesOutNamesAndGroupsThatNobodyNeeds) {
  const Scenario scenario = read_scenario(R"toml(title = "readers"
[[topic]]
name = "orders"
[[workload]]
consume = "orders"
name = "first"
group = "billing"
session_timeout = "10s"
[[workload]]
consume = "orders"
name = "second"
[[fault]]
at = "3s"
kill_client = { node = "client(second)" }
)toml");
  Pretended trials{[](const Scenario& one) { return one.workloads.size() == 2 && has(one, FaultKind::kill_client); }};
  const Scenario shrunk = shrink(scenario, Pretended::failure_of(scenario, 5), trials, nullptr).scenario;
  ASSERT_EQ(shrunk.workloads.size(), 2U);
  EXPECT_EQ(shrunk.workloads[0].name, "consume orders");
  EXPECT_EQ(shrunk.workloads[0].group, "");
  EXPECT_EQ(shrunk.workloads[1].name, "second");
}

TEST(Shrink, TheSameFailureHasTheSameCheckAndCodeInAnyWords) {
  Failure one;
  one.check = "stays_available";
  one.code = "slow";
  Failure other = one;
  other.what = other.item = "another";
  EXPECT_TRUE(same_failure(one, other));
  one.check = "expected_events";
  EXPECT_FALSE(same_failure(one, other));
  other.check = one.check;
  EXPECT_FALSE(same_failure(one, other)) << "another event";
  one.check = other.check = "matches_model";
  EXPECT_FALSE(same_failure(one, other)) << "another comparison";
  other = one;
  other.code = "no_controller";
  EXPECT_FALSE(same_failure(one, other));
}

}  // namespace
}  // namespace squall::scenarios
