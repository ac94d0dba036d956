// What a scenario says of a migration from ZooKeeper mode, and what its servers are told. The runs are those of
// scenarios/migration/.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <tuple>

#include "sim/scenario/language/scenario.h"
#include "sim/scenario/plan/node_config.h"
#include "sim/targets/sim/run_scenario.h"

namespace squall::scenarios {
namespace {

using testing::HasSubstr;

std::expected<Scenario, LanguageError> parsed(const std::string& cluster, const std::string& migration,
                                              const std::string& rest = "[run]\nduration = \"60s\"\n") {
  return parse_scenario("title = \"t\"\n[cluster]\n" + cluster + "\n[migration]\n" + migration + "\n" + rest, "x.toml", "x");
}

const std::string all_roles = "ensemble = 3\nbrokers = 2\ncontrollers = 1";

TEST(MigrationLanguage, WhatItLacksIsToldWithItsPlaceAndRemedy) {
  const std::tuple<std::string, std::string, std::string> rows[] = {
      {"brokers = 3\ncontrollers = 3", "", "x.toml:5:1: migration: needs `ensemble` and `brokers` in [cluster]"},
      {"ensemble = 3", "", "x.toml:4:1: migration: needs `ensemble` and `brokers`"},
      {"ensemble = 3\nbrokers = 3", "", "x.toml:5:1: migration: needs dedicated `controllers`"},
      {"ensemble = 3\nbrokers = 3\ncontrollers = 3\ncombined = true", "", "such as controllers = 3 without `combined`"},
      {"ensemble = 3\nbrokers = 3\ncontrollers = 3\nvoters = \"dynamic\"", "", "remove `voters` from [cluster]"},
      {all_roles, "at = \"2m\"", "x.toml:7:6: migration.at: "},
      {all_roles, "back_at = \"uniform(60s, 70s)\"", "is never reached"},
      {all_roles, "at = \"9s\"\nback_at = \"8s\"", "migration.back_at: 8s must be after `at`, 9s"},
      {all_roles, "bak_at = \"8s\"", "did you mean \"back_at\"?"},
      {all_roles + "\nconfig = { \"zookeeper.connect\" = \"a:1\" }", "", "is set by the simulator for each node"},
  };
  for (const auto& [cluster, migration, message] : rows) {
    const auto scenario = parsed(cluster, migration);
    ASSERT_FALSE(scenario) << message;
    EXPECT_THAT(scenario.error().to_string(), HasSubstr(message));
  }
}

TEST(MigrationLanguage, ServersAreToldOneStepAfterTheOtherWhereTheMetadataIs) {
  const auto scenario = parsed(all_roles, "");
  ASSERT_TRUE(scenario) << scenario.error().to_string();
  const Plan plan = make_plan(*scenario, 1);
  EXPECT_TRUE(in_zookeeper_mode(plan));
  const std::string ensemble = "zookeeper-1:2181,zookeeper-2:2181,zookeeper-3:2181";
  const std::string voters = "101@controller-1:9093";

  auto broker = node_values(plan, plan.servers.front());
  EXPECT_EQ(broker.at("zookeeper.connect"), ensemble);
  EXPECT_FALSE(broker.contains("controller.quorum.voters"));
  broker = node_values(plan, plan.servers.front(), MetadataMode::migrating);
  EXPECT_EQ(broker.at("zookeeper.connect"), ensemble);
  EXPECT_EQ(broker.at("controller.quorum.voters"), voters);
  EXPECT_FALSE(broker.contains("process.roles"));
  broker = node_values(plan, plan.servers.front(), MetadataMode::quorum);
  EXPECT_FALSE(broker.contains("zookeeper.connect"));
  EXPECT_EQ(broker.at("process.roles"), "broker");

  auto controller = node_values(plan, plan.servers.back());
  EXPECT_EQ(controller.at("zookeeper.metadata.migration.enable"), "true");
  EXPECT_EQ(controller.at("process.roles"), "controller");
  controller = node_values(plan, plan.servers.back(), MetadataMode::quorum);
  EXPECT_FALSE(controller.contains("zookeeper.metadata.migration.enable"));
}

TEST(MigrationRun, OneThatCannotEndFailsAndNamesItsStep) {
  const auto scenario = parsed(all_roles, "", R"([[topic]]
name = "orders"
[[workload]]
produce = "orders"
rate = "10/s"
[expect]
migrated_after_heal = "0s"
[run]
duration = "2s"
)");
  ASSERT_TRUE(scenario) << scenario.error().to_string();
  const auto result = run_scenario(*scenario, {});
  ASSERT_TRUE(result) << result.error().to_string();
  ASSERT_FALSE(result->findings.empty());
  EXPECT_EQ(result->findings.front().check, "migration_ends");
  EXPECT_THAT(result->findings.front().what, HasSubstr("its last step: "));
}

// The new controller renews the old incarnation's session, so the broker is back in ZooKeeper before it is fenced.
TEST(MigrationRun, LeaderThatLosesPowerDuringAControllerOutageDoesNotLeadAgain) {
  const std::string cluster = R"(ensemble = 1
brokers = 3
controllers = 1
config = { "zookeeper.session.timeout.ms" = 4000, "broker.session.timeout.ms" = 3000, "broker.heartbeat.interval.ms" = 500 })";
  const auto scenario = parsed(cluster, "at = \"100ms\"", R"toml([[topic]]
name = "orders"
partitions = 3
replication = 3
[[workload]]
produce = "orders"
rate = "100/s"
[[fault]]
name = "a"
on = { event = "controller-phase", where = { phase = "mirrored" } }
power_cut = { node = "leader(orders/0)", for = "200ms" }
[[fault]]
after = "a"
crash = { node = "controller-1", for = "5s" }
[run]
duration = "30s"
)toml");
  ASSERT_TRUE(scenario) << scenario.error().to_string();
  const auto result = run_scenario(*scenario, {});
  ASSERT_TRUE(result) << result.error().to_string();
  EXPECT_THAT(result->findings, testing::IsEmpty()) << result->findings.front().what;
  EXPECT_EQ(result->verdict, Verdict::held);
}

// The wiped broker is the last ISR member, and may lead only after it has reported its new directory. It gets its partitions
// from the controller's requests before it has fetched a snapshot of the metadata log.
TEST(MigrationRun, WipedBrokerReportsItsNewDirectoryThoughItsMetadataLogLags) {
  for (const int snapshot_bytes : {500, 700, 1400, 2000}) {
    const std::string cluster = R"(ensemble = 1
brokers = 2
controllers = 1
[cluster.config]
"zookeeper.session.timeout.ms" = 4000
"broker.session.timeout.ms" = 3000
"broker.heartbeat.interval.ms" = 500
"metadata.log.segment.bytes" = 300
"metadata.max.retention.bytes" = 0
"metadata.log.max.record.bytes.between.snapshots" = )";
    const auto scenario = parsed(cluster + std::to_string(snapshot_bytes), "at = \"100ms\"", R"toml([[topic]]
name = "orders"
partitions = 1
replication = 2
[[workload]]
produce = "orders"
rate = "10/s"
[[fault]]
on = { event = "controller-phase", where = { phase = "mirrored" } }
delay = "300ms"
wipe = { node = "broker-2", for = "6s" }
[run]
duration = "15s"
)toml");
    ASSERT_TRUE(scenario) << scenario.error().to_string();
    const auto result = run_scenario(*scenario, {});
    ASSERT_TRUE(result) << result.error().to_string();
    EXPECT_THAT(result->findings, testing::IsEmpty()) << snapshot_bytes << ": " << result->findings.front().what;
    EXPECT_EQ(result->verdict, Verdict::held) << snapshot_bytes;
  }
}

// The quorum does not wait for a broker that has neither a znode nor replicas.
TEST(MigrationOperator, RestartsABrokerThatIsStillStartingWhenTheQuorumTakesOver) {
  const auto scenario = parsed("ensemble = 1\nbrokers = 2\ncontrollers = 1", "at = \"25s\"", R"toml([[topic]]
name = "orders"
partitions = 1
replication = 1
[[workload]]
produce = "orders"
rate = "5/s"
[[fault]]
at = "1s"
partition = { from = "broker-2", to = "all.zookeepers", for = "40s" }
[[fault]]
at = "2s"
crash = { node = "broker-2", for = "1s" }
[run]
duration = "50s"
)toml");
  ASSERT_TRUE(scenario) << scenario.error().to_string();
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    RunOptions options;
    options.seed = seed;
    const auto result = run_scenario(*scenario, options);
    ASSERT_TRUE(result) << result.error().to_string();
    EXPECT_THAT(result->findings, testing::IsEmpty()) << result->findings.front().what;
  }
}

}  // namespace
}  // namespace squall::scenarios
