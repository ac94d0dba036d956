#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <string>

#include "core/protocol/messages/metadata.h"
#include "sim/engine/client_versions.h"
#include "sim/features/api/conformance/exchanges.h"
#include "sim/targets/sim/run_scenario.h"
#include "tests/harness/service/loaded_run.h"

namespace squall::scenarios {
namespace {

Scenario conformance_scenario(const std::string& cluster, const std::string& rest) {
  const std::string text = "title = 't'\n[cluster]\n" + cluster + R"toml(
[cluster.config]
"broker.session.timeout.ms" = 1000
"broker.heartbeat.interval.ms" = 200
"replica.fetch.wait.max.ms" = 100
"replica.fetch.backoff.ms" = 100
"offsets.topic.num.partitions" = 2
"group.initial.rebalance.delay.ms" = 0
"transaction.state.log.num.partitions" = 2
"squall.metrics.port" = 9404
[[topic]]
name = "orders"
partitions = 2
[[workload]]
produce = "orders"
rate = "20/s"
api_versions = "random"
)toml" + rest;
  auto scenario = parse_scenario(text, "t.toml", "t");
  EXPECT_TRUE(scenario.has_value()) << (scenario ? "" : scenario.error().to_string());
  return scenario.value_or(Scenario{});
}

TEST(Conformance, BrokersPassInEveryMetadataMode) {
  const std::string clients = R"toml(
[[workload]]
admin = "orders"
operations = ["test-records", "test-topics", "test-cluster", "test-groups"]
[[workload]]
admin = "orders"
name = "more rounds"
operations = ["test-pipelining", "test-lifecycle", "test-transactions", "test-admin", "test-groups"]
[[topic]]
name = "ledger"
[[workload]]
transactions = "ledger"
rate = "1/s"
[[workload]]
consume = "orders"
group = "billing"
api_versions = "random"
[run]
duration = "15s"
)toml";
  for (const char* cluster : {"brokers = 1", "brokers = 3\ncontrollers = 1\nlog_dir_depth = 2", "brokers = 3\nensemble = 1"}) {
    const auto result = run_scenario(conformance_scenario(cluster, clients), {});
    ASSERT_TRUE(result.has_value());
    for (const Finding& finding : result->findings) ADD_FAILURE() << cluster << ": " << finding.what;
    const auto check = std::ranges::find(result->checks, "api_conforms", &CheckResult::name);
    ASSERT_NE(check, result->checks.end());
    EXPECT_GT(check->compared, 1'000U) << cluster;
  }
}

TEST(Conformance, EnsemblePasses) {
  const std::string rest =
      "[[workload]]\nznodes = '/app'\noperations = ['test-znodes']\nrate = '10/s'\n[run]\nduration = '5s'\n";
  const auto result = run_scenario(conformance_scenario("brokers = 1\nensemble = 3", rest), {});
  ASSERT_TRUE(result.has_value());
  for (const Finding& finding : result->findings) ADD_FAILURE() << finding.what;
  const auto check = std::ranges::find(result->checks, "api_conforms", &CheckResult::name);
  ASSERT_NE(check, result->checks.end());
  EXPECT_GT(check->compared, 500U);
}

struct ApiClientTest : testing::Test, LoadedRun {
  ApiClientTest() : LoadedRun{conformance_scenario("brokers = 3\ncontrollers = 1", "[run]\nduration = '2s'\n")} {}

  // Runs `body` in a round that has sent one request, and returns the number of violations so far.
  std::uint64_t violations_after(const std::function<void(conformance::ApiClient&)>& body) {
    run.driver.run_control_task("test", std::chrono::seconds{5}, [this, body](runtime::World& world, Instant) {
      conformance::ApiClient api{cluster, model, run.checks, *cluster.clients.front(), world};
      ASSERT_TRUE(api.connect_to_any());
      ASSERT_TRUE(api.call(protocol::MetadataRequest{}, api.version<protocol::MetadataRequest>()).has_value());
      body(api);
    });
    return counts("api_conforms").violations;
  }
  std::uint64_t violations_after_code(protocol::ErrorCode code, protocol::ErrorCode expected) {
    return violations_after([=](conformance::ApiClient& api) {
      EXPECT_FALSE(api.expect_code(protocol::to_wire(code), expected, "a test"));
      EXPECT_FALSE(api.is_active());
    });
  }
};

TEST_F(ApiClientTest, RetriableErrorIsAViolationInAQuietPeriod) {
  ASSERT_TRUE(model.quiet.since());
  EXPECT_EQ(violations_after_code(protocol::ErrorCode::not_leader_or_follower, protocol::ErrorCode::none), 1U);
}

TEST_F(ApiClientTest, FaultExplainsARetriableErrorButNotAWrongSuccess) {
  model.quiet.fault(FaultKind::partition, cluster.now(), std::chrono::seconds{10});
  EXPECT_EQ(violations_after_code(protocol::ErrorCode::not_leader_or_follower, protocol::ErrorCode::none), 0U);
  EXPECT_EQ(violations_after_code(protocol::ErrorCode::none, protocol::ErrorCode::invalid_record), 1U);
}

TEST_F(ApiClientTest, ResultsMayHaveAnyOrderButNoneMayBeMissing) {
  using enum protocol::ErrorCode;
  const auto violations_for = [this](const std::vector<protocol::ErrorCode>& codes) {
    return violations_after(
        [&](conformance::ApiClient& api) { static_cast<void>(expect_codes(api, codes, {"a test", {none, invalid_request}})); });
  };
  EXPECT_EQ(violations_for({invalid_request, none}), 0U);
  EXPECT_EQ(violations_for({none}), 1U);
}

TEST_F(ApiClientTest, RepeatedResultDoesNotReplaceAnother) {
  using enum protocol::ErrorCode;
  const auto compare = [](conformance::ApiClient& api) {
    EXPECT_FALSE(expect_codes(api, {none, none}, {"a test", {none, invalid_request}}));
  };
  EXPECT_EQ(violations_after(compare), 1U);
}

TEST_F(ApiClientTest, ScrapeIsComparedWithTheExpectedValue) {
  for (const std::int64_t ready : {1, 0}) {
    const auto scrape = [ready](conformance::ApiClient& api) {
      conformance::MetricsScrape{api}.expect("squall_node_ready", ready);
    };
    EXPECT_EQ(violations_after(scrape), ready == 1 ? 0U : 1U);
  }
}

struct RoundInsideWaiver : ApiClientTest {
  void fail_round(const std::string& damaged_log, bool uses_groups = false) {
    violations_after([&](conformance::ApiClient& api) {
      api.set_uses_groups(uses_groups);
      lose_file(NodeId{1}, damaged_log.empty() ? api.new_name() + "-0" : damaged_log);
      api.expect(false, "is wrong");
    });
  }
};
using RoundOutsideWaiver = RoundInsideWaiver;

TEST_F(RoundInsideWaiver, damaged_test_log) {
  fail_round("");
  fail_round("__consumer_offsets-0", true);
  model.atlas.damaged(NodeId{2});
  fail_round("orders-0");
  expect_permitted("api_conforms");
}

TEST_F(RoundOutsideWaiver, damaged_test_log) {
  fail_round("__consumer_offsets-0", true);
  fail_round("orders-0");
  EXPECT_EQ(counts("api_conforms").violations, 1U);
}

TEST_F(ApiClientTest, HeldViolationCountsOnlyIfConfirmed) {
  for (const bool confirmed : {false, true}) {
    const std::uint64_t violations = violations_after([confirmed](conformance::ApiClient& api) {
      api.hold_violations();
      api.expect(false, "is wrong");
      api.release_violations(confirmed);
    });
    EXPECT_EQ(violations, confirmed ? 1U : 0U);
  }
}

TEST_F(ApiClientTest, ConnectionKeepsToTheVersionLimitsOfItsWorkload) {
  const client::ClusterOptions limited = client_options(cluster, *cluster.clients.front());
  const auto& limits = limited.connection.version_limits;
  const auto limit = std::ranges::find(limits, protocol::MetadataRequest::api_key, &client::VersionLimit::api_key);
  ASSERT_NE(limit, limits.end());
  std::optional<std::int16_t> chosen;
  ASSERT_TRUE(run.driver.run_control_task("test", std::chrono::seconds{5}, [&](runtime::World& world, Instant) {
    const auto connection = client::Connection::open(world, limited.bootstrap.front(), limited.connection);
    if (connection) chosen = (*connection)->versions().choose<protocol::MetadataRequest>();
  }));
  EXPECT_EQ(chosen, limit->version);
}

}  // namespace
}  // namespace squall::scenarios
