// Single edits: what refers to a removed thing follows it, and the exact edits keep the run.
#include "sim/search/shrink/edits.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "core/runtime/events.h"
#include "sim/scenario/language/print.h"
#include "sim/targets/sim/run_scenario.h"

namespace squall::scenarios {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;

Scenario edit_subject(const std::string& faults) {
  return parse_scenario(R"toml(title = "t"
[cluster]
brokers = 5
controllers = 1
[[topic]]
name = "a"
partitions = 4
[[topic]]
name = "b"
[[workload]]
produce = "a"
rate = "20/s"
clients = 2
[[workload]]
consume = "b"
)toml" + faults,
                        "x.toml", "x")
      .value();
}

std::string after_edit(const Scenario& scenario, const std::vector<Edit>& edits, std::string_view key,
                       const Failure& failure = {}) {
  const auto edit = std::ranges::find(edits, key, &Edit::key);
  if (edit == edits.end()) return "no such edit";
  const std::optional<Scenario> edited = apply_edits(scenario, failure, std::span{&*edit, 1});
  return edited ? print_scenario(*edited) : "invalid";
}

TEST(ShrinkEdits, FaultsOnDifferentBrokersStayOnDifferentBrokers) {
  const Scenario scenario = edit_subject(R"toml(
[[fault]]
at = "1s"
crash = { node = "broker.3" }
[[fault]]
on = { event = "log-truncated", where = { node = "broker-5" } }
partition = { from = "broker.4", to = "broker.5" }
)toml");
  EXPECT_THAT(
      after_edit(scenario, drop_nodes(scenario, {}), "3 brokers"),
      AllOf(HasSubstr(R"(node = "broker.3")"), HasSubstr(R"(from = "broker.2", to = "broker.1")"), HasSubstr("broker-1")));
}

TEST(ShrinkEdits, AFaultFollowsItsClientAndPartition) {
  const Scenario scenario = edit_subject(R"toml(
[[fault]]
at = "1s"
kill_client = { node = "client.3" }
[[fault]]
on = { event = "isr-shrunk", where = { partition = "a-3" } }
pause = { node = "leader(a/3)" }
)toml");
  EXPECT_THAT(after_edit(scenario, drop_workloads(scenario, {}), "produce a"), HasSubstr("client.1"));
  EXPECT_THAT(after_edit(scenario, drop_workloads(scenario, {}), "consume b"), Not(HasSubstr("kill_client")));
  EXPECT_THAT(after_edit(scenario, drop_partitions(scenario, {}), "a 1"), AllOf(HasSubstr("a-0"), HasSubstr("leader(a/0)")));
}

TEST(ShrinkEdits, AFaultKeepsItsTimeAndNodeWhenWhatItRefersToIsRemoved) {
  const Scenario scenario = edit_subject(R"toml(
[[fault]]
name = "first"
at = "1s"
crash = {}
[[fault]]
after = "end of first"
pause = { node = "leader(b/0)" }
)toml");
  Failure failure;
  failure.firings = {{0, std::chrono::seconds{1}, {}, {"broker-2"}, {}, {}},
                     {1, std::chrono::seconds{2}, {}, {"broker-4"}, {}, {}}};
  EXPECT_THAT(after_edit(scenario, drop_faults(scenario, failure), "first", failure), HasSubstr("at = \"2s\"\npause"));
  EXPECT_THAT(after_edit(scenario, drop_topics(scenario, failure), "b", failure),
              HasSubstr(R"(pause = { node = "broker.4" })"));
}

TEST(ShrinkEdits, ATableIsRemovedWithAllThatNeedsIt) {
  const auto without = [](std::string_view table, const std::string& text) {
    const Scenario scenario = edit_subject(text);
    return after_edit(scenario, drop_tables(scenario, {}), table);
  };
  EXPECT_EQ(without("link", R"toml(
[link]
[destination]
brokers = 2
[wan]
latency = "5ms"
[[fault]]
at = "1s"
crash = { node = "destination(any.broker)" }
[[fault]]
at = "2s"
promote = {}
[expect]
link_lag_max = "<= 5s"
)toml"),
            print_scenario(edit_subject("")));
  EXPECT_EQ(without("security", R"toml(user = "bob"
quota = { consumer_byte_rate = 1000 }
[[workload]]
admin = "a"
operations = ["test-access"]
[security]
)toml"),
            print_scenario(edit_subject("")));
  EXPECT_THAT(without("store", R"toml(
[[topic]]
name = "c"
config = { "flush.ms" = 5, "remote.storage.enable" = true, "segment.ms" = 7 }
[store]
[[fault]]
at = "1s"
store_outage = {}
)toml"),
              AllOf(HasSubstr(R"({ "flush.ms" = 5, "segment.ms" = 7 })"), Not(HasSubstr("store"))));
}

TEST(ShrinkEdits, EachKeyOfAnInlineTableIsRemovedAlone) {
  const Scenario scenario = edit_subject("[link]\nconfig = { \"num.fetchers\" = 2, \"sync.interval.ms\" = 500 }\n");
  EXPECT_THAT(after_edit(scenario, drop_settings(scenario, {}), "link config num.fetchers"),
              HasSubstr(R"(config = { "sync.interval.ms" = 500 })"));
}

TEST(ShrinkEdits, RemovingLaterAndUnfiredFaultsLeavesTheRunUnchanged) {
  const Scenario scenario = edit_subject(R"toml(
[[fault]]
at = "9s"
crash = {}
[[fault]]
on = { event = "log-quarantined" }
power_cut = {}
[[fault]]
at = "uniform(100ms, 500ms)"
restart = { for = "uniform(100ms, 500ms)" }
)toml");
  Failure failure;
  failure.under_way = std::chrono::seconds{2};
  const auto events_of = [&](const Scenario& one) {
    std::vector<std::string> events;
    RunOptions options;
    options.until = std::chrono::seconds{3};
    options.on_fault = [&](const Firing& firing) { failure.firings = {firing}; };
    options.on_event = [&](const runtime::ProductEvent& event) {
      events.push_back(std::to_string(event.at.time_since_epoch().count()) + " " + runtime::to_string(event));
    };
    EXPECT_TRUE(run_scenario(one, options));
    return events;
  };
  const std::vector<std::string> before = events_of(scenario);
  const Edit edit = drop_unused(scenario, failure, false);
  const Scenario trimmed = apply_edits(scenario, failure, std::span{&edit, 1}).value();
  ASSERT_EQ(trimmed.faults.size(), 1U);
  EXPECT_LT(trimmed.run.duration, std::chrono::seconds{5});
  EXPECT_EQ(events_of(trimmed), before);
}

}  // namespace
}  // namespace squall::scenarios
