#include "sim/scenario/overrides/override.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sim/scenario/language/print.h"
#include "sim/scenario/plan/plan.h"

namespace squall::scenarios {
namespace {

using testing::HasSubstr;

Scenario override_base() {
  return parse_scenario(R"toml(title = "Two \"lines\"\nand an é"
[cluster]
brokers = 3
controllers = 3
config = { "log.retention.ms" = 5000 }
broker_config = { "replica.lag.time.max.ms" = 9000 }
[[topic]]
name = "orders"
replication = 3
config = { min.insync.replicas = 2, retention.ms = "7s" }
[[topic]]
name = "audit.log"
replication = 3
[[workload]]
produce = "orders"
idempotence = true
[[workload]]
produce = "audit.log"
[[workload]]
consume = "orders"
group = "billing"
[[workload]]
consume = "audit.log"
[[fault]]
name = "freeze"
at = "1s"
chance = 0.1
pause = {}
[[fault]]
at = "2s"
loss = { rate = "1%" }
[[fault]]
at = "3s"
reassign = { partition = "orders/0", to = [3, 2, 1] }
[[fault]]
at = "4s"
alter_config = { topic = "orders", config = { segment.ms = 5000 } }
)toml",
                        "s.toml", "s")
      .value();
}

Scenario overridden(std::initializer_list<Override> overrides) {
  const auto result = with_overrides(override_base(), overrides);
  EXPECT_TRUE(result) << result.error();
  return result.value_or(override_base());
}

std::string override_error(std::initializer_list<Override> overrides) {
  const auto result = with_overrides(override_base(), overrides);
  return result ? "accepted" : result.error();
}

TEST(Override, ResultIsSelfContainedAndOtherwiseUnchanged) {
  const Scenario result = overridden({{"brokers", "5"}});
  Scenario expected = override_base();
  expected.cluster.brokers = 5;
  EXPECT_EQ(print_scenario(result), print_scenario(expected));
  EXPECT_EQ(result.name, "s");
  EXPECT_NE(result.digest, expected.digest);
  EXPECT_EQ(parse_scenario(result.text, "elsewhere", "s")->digest, result.digest);
}

TEST(Override, ShortKeyReachesEveryTableThatTakesIt) {
  for (const char* key : {"acks", "workload.acks", "producer.acks"}) {
    const Scenario result = overridden({{key, "1"}, {"rate", "1k/s"}, {"session_timeout", "10s"}, {"duration", "1m30s"}});
    for (const std::size_t at : {0U, 1U}) {
      EXPECT_EQ(result.workloads[at].acks.to_string(), "1");
      EXPECT_EQ(result.workloads[at].rate, Value::fixed(1'000'000, Unit::rate));
    }
    EXPECT_EQ(result.workloads[2].session_timeout.to_string(), "10s");
    EXPECT_EQ(result.faults[1].value("rate").to_string(), "1%");
    EXPECT_EQ(result.run.duration, std::chrono::seconds{90});
  }
}

TEST(Override, PathSelectsOneTable) {
  const Scenario result =
      overridden({{"workload[2].acks", "0"}, {"topic.audit.log.replication", "2"}, {"workload[3].group", "7"}});
  EXPECT_EQ(result.workloads[0].acks.to_string(), "all");
  EXPECT_EQ(result.workloads[1].acks.to_string(), "0");
  EXPECT_EQ(result.workloads[2].group, "7");
  EXPECT_EQ(result.topics[0].replication, 3);
  EXPECT_EQ(result.topics[1].replication, 2);
  for (const char* key : {"fault[1].pause.for", "pause.for", "fault.freeze.pause.for", "fault \"freeze\".for"}) {
    EXPECT_EQ(overridden({{key, "7s"}}).faults[0].value("for").to_string(), "7s") << key;
  }
}

TEST(Override, KafkaSettingReplacesWhatWouldShadowIt) {
  for (const char* key : {"min.insync.replicas", "topic.config.min.insync.replicas"}) {
    const Plan plan = make_plan(overridden({{key, "3"}, {"replica.lag.time.max.ms", "4s"}, {"log.retention.hours", "1d"}}), 1);
    EXPECT_EQ(plan.topic_value("orders", "min.insync.replicas", ""), "3");
    EXPECT_EQ(plan.topic_value("audit.log", "min.insync.replicas", ""), "3");
    EXPECT_EQ(plan.broker_value("replica.lag.time.max.ms"), "4000");
    EXPECT_EQ(plan.topic_value("orders", "retention.ms", "log.retention.ms"), std::nullopt);
    EXPECT_EQ(plan.broker_value("log.retention.hours"), "24");
  }
}

TEST(Override, ReachesByteRatesAndOperatorSteps) {
  const Scenario result = overridden({{"rate", "1MB/s"},
                                      {"record_size", "1kB"},
                                      {"reassign.to", "[2, 1]"},
                                      {"fault[4].alter_config.config.segment.ms", "1m"}});
  EXPECT_EQ(result.workloads[0].rate, Value::fixed(1'000'000, Unit::rate));
  EXPECT_THAT(result.faults[2].step.replicas, testing::ElementsAre(2, 1));
  EXPECT_THAT(result.faults[3].step.config, testing::ElementsAre(testing::Pair("segment.ms", Value::word("60000"))));
}

TEST(Override, ShadowedOrUnusedKeyIsRejected) {
  EXPECT_THAT(override_error({{"cluster.config.min.insync.replicas", "1"}}), HasSubstr("shadowed by topic.orders.config"));
  EXPECT_THAT(override_error({{"cluster.config.replica.lag.time.max.ms", "5s"}}), HasSubstr("by cluster.broker_config"));
  EXPECT_THAT(override_error({{"cluster.config.log.retention.hours", "1"}}), HasSubstr("by cluster.config.log.retention.ms"));
  EXPECT_THAT(override_error({{"acks", "1"}, {"workload[1].acks", "0"}}), HasSubstr("also set by acks"));
  EXPECT_THAT(override_error({{"pause.for", "1s"}, {"fault[1].pause", "{}"}}), HasSubstr("also set by pause.for"));
  EXPECT_THAT(override_error({{"away", "2s"}}), HasSubstr("set stay too"));
  for (const char* key : {"background.threads", "num.partitions", "zookeeper.session.timeout.ms", "seeds", "title"}) {
    EXPECT_THAT(override_error({{key, "2"}}), HasSubstr("has no effect")) << key;
  }
}

TEST(Override, BadKeyOrValueGetsTheRemedy) {
  EXPECT_THAT(override_error({{"akcs", "1"}}), HasSubstr("did you mean \"acks\"?"));
  EXPECT_THAT(override_error({{"workload[9].acks", "1"}}), HasSubstr("no such key"));
  EXPECT_THAT(override_error({{"clients", "2"}}), HasSubstr("write consume.clients or produce.clients"));
  EXPECT_THAT(override_error({{"at", "2s"}}), HasSubstr("write fault[1].at or fault[2].at"));
  EXPECT_THAT(override_error({{"brokers", "2"}}), HasSubstr("must be at most 2"));
  EXPECT_THAT(override_error({{"min.insync.replicas", "many"}}), HasSubstr("whole number"));
  EXPECT_THAT(override_error({{"acks", "1"}, {"idempotence", "true"}}), HasSubstr("needs acks"));
  EXPECT_THAT(override_error({{"acks", "1\nclients=2"}}), HasSubstr("\"1\\nclients=2\" is not valid"));
}

}  // namespace
}  // namespace squall::scenarios
