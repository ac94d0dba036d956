// Ensembles in scenarios: how they are written, and whole runs.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "sim/runner/runner.h"
#include "sim/scenario/language/print.h"
#include "sim/scenario/plan/ensemble_config.h"

namespace squall::scenarios {
namespace {

using testing::Each;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr std::string_view ensemble_of_three = R"toml(title = "three"
[cluster]
ensemble = 3
[[workload]]
znodes = "/app"
clients = 3
[run]
duration = "10s"
)toml";

std::string error_in(const std::string& text) {
  const auto scenario = parse_scenario(text, "x.toml", "x");
  return scenario ? "no error" : scenario.error().to_string();
}

Scenario ensemble_scenario(const std::string& text) {
  auto scenario = parse_scenario(text, "x.toml", "x");
  EXPECT_TRUE(scenario.has_value()) << (scenario ? "" : scenario.error().to_string());
  return scenario.value_or(Scenario{});
}

TEST(Ensemble, IsThereWithoutBrokersUnlessTheyAreAskedFor) {
  const Scenario scenario = ensemble_scenario(std::string{ensemble_of_three});
  EXPECT_EQ(scenario.cluster.ensemble, 3);
  EXPECT_EQ(scenario.cluster.brokers, 0);
  EXPECT_EQ(scenario.workloads[0].znode_operations.size(), 10U);
  EXPECT_EQ(ensemble_scenario("title = \"t\"\n[cluster]\nensemble = 3\nbrokers = 1\n").cluster.brokers, 1);
  EXPECT_EQ(print_scenario(ensemble_scenario(print_scenario(scenario))), print_scenario(scenario));
}

TEST(Ensemble, WhatItCannotBeIsALocatedError) {
  const std::string fault = "[[fault]]\nat = \"1s\"\n";
  const std::pair<std::string, std::string_view> rows[] = {
      {"title = \"t\"\n[[workload]]\nznodes = \"/app\"\n", "x.toml:2:1: workload: needs `ensemble` in [cluster]"},
      {"title = \"t\"\n[cluster]\nensemble = 3\n[[workload]]\nznodes = \"app/\"\n", "must be the path of a znode"},
      {"title = \"t\"\n[cluster]\nensemble = 3\n[[workload]]\nadmin = \"a\"\noperations = [\"describe\"]\n", "needs `brokers`"},
      {"title = \"t\"\n[cluster]\nensemble = 3\ncontrollers = 3\n", "cluster.controllers: needs `brokers`"},
      {"title = \"t\"\n[cluster]\nensemble_config = { tickTime = 1000 }\n", "cluster.ensemble_config: needs `ensemble`"},
      {std::string{ensemble_of_three} + fault + "crash = { node = \"zookeeper.4\" }\n", "the cluster has 3 ZooKeeper servers"},
      {std::string{ensemble_of_three} + fault + "crash = {}\n", "there is no any.broker: the cluster has no brokers"},
      {"title = \"t\"\n" + fault + "crash = { node = \"zookeeper.leader\" }\n", "the cluster has no ZooKeeper servers"},
      {std::string{ensemble_of_three} + fault + "crash = { node = \"zookeper.leader\" }\n",
       "did you mean \"zookeeper.leader\"?"},
      {std::string{ensemble_of_three} + fault + "crash = { node = \"zookeeper.leader\" }\n", "no error"},
  };
  for (const auto& [text, error] : rows) EXPECT_THAT(error_in(text), HasSubstr(error)) << text;
}

TEST(Ensemble, TakesTheKeysOfZooCfg) {
  const auto config_of = [](std::string_view entries) {
    const Scenario scenario =
        ensemble_scenario("title = \"t\"\n[cluster]\nensemble = 3\nensemble_config = " + std::string{entries} + "\n");
    return ensemble_config(scenario, make_plan(scenario, 1), 2);
  };
  const auto config = config_of("{ tickTime = 500, syncLimit = 4 }");
  ASSERT_TRUE(config.has_value()) << config.error().to_string();
  EXPECT_EQ(config->tick_time, std::chrono::milliseconds{500});
  EXPECT_EQ(config->sync_limit, 4);
  EXPECT_EQ(config->id, zookeeper::ServerId{2});
  EXPECT_EQ(config->peers.size(), 3U);
  EXPECT_THAT(config_of("{ tickTim = 500 }").error().to_string(), HasSubstr("did you mean \"tickTime\"?"));
  EXPECT_THAT(config_of("{ tickTime = \"soon\" }").error().to_string(),
              HasSubstr("x.toml:4:32: cluster.ensemble_config.tickTime"));
  EXPECT_THAT(config_of("{ tickTime = 0 }").error().to_string(), HasSubstr("\"0\" is not an integer of at least 1"));
}

}  // namespace
}  // namespace squall::scenarios
