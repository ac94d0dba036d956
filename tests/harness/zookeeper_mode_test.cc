// Brokers that keep their metadata in an ensemble: what a scenario says of them, and a run.
#include "sim/scenario/plan/zookeeper_mode.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sim/scenario/plan/node_config.h"
#include "sim/targets/sim/run_scenario.h"

namespace squall::scenarios {
namespace {

Scenario beside_ensemble(const std::string& cluster, const std::string& rest = "") {
  auto scenario = parse_scenario("title = \"t\"\n[cluster]\nensemble = 3\n" + cluster + rest, "x.toml", "x");
  EXPECT_TRUE(scenario) << scenario.error().to_string();
  return std::move(*scenario);
}

TEST(InZookeeperMode, AreBrokersBesideAnEnsembleThatHaveNoControllers) {
  const Plan plan = make_plan(beside_ensemble("brokers = 2\n"), 1);
  EXPECT_TRUE(in_zookeeper_mode(plan));
  const auto values = node_values(plan, plan.servers.front());
  EXPECT_EQ(values.at("zookeeper.connect"), "zookeeper-1:2181,zookeeper-2:2181,zookeeper-3:2181");
  EXPECT_FALSE(values.contains("process.roles"));

  const Plan kraft = make_plan(beside_ensemble("brokers = 2\ncontrollers = 1\n"), 1);
  EXPECT_FALSE(in_zookeeper_mode(kraft));
  EXPECT_FALSE(node_values(kraft, kraft.servers.front()).contains("zookeeper.connect"));
  EXPECT_FALSE(in_zookeeper_mode(make_plan(beside_ensemble(""), 1))) << "there is no broker";
}

TEST(InZookeeperMode, ARunHoldsThoughItsControllerDies) {
  const Scenario scenario = beside_ensemble("brokers = 3\nconfig = { \"zookeeper.session.timeout.ms\" = 4000 }\n", R"(
[[topic]]
name = "orders"
partitions = 3
replication = 3
[[workload]]
produce = "orders"
rate = "50/s"
[[workload]]
consume = "orders"
[[fault]]
at = "1s"
crash = { node = "controller.active", for = "8s" }
[expect]
events = { controller-elected = ">= 1" }
[run]
duration = "12s"
heal = "20s"
)");
  RunOptions options;
  options.seed = 3;
  const auto result = run_scenario(scenario, options);
  ASSERT_TRUE(result) << result.error().to_string();
  EXPECT_THAT(result->findings, testing::IsEmpty()) << result->findings.front().what;
  EXPECT_THAT(result->gates, testing::IsEmpty());
  EXPECT_EQ(result->verdict, Verdict::held);
}

}  // namespace
}  // namespace squall::scenarios
