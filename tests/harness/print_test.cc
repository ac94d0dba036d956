// Scenarios as text again: what is printed reads the same, and runs the same.
#include "sim/scenario/language/print.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>

#include "sim/scenario/plan/freeze.h"
#include "sim/targets/sim/run_scenario.h"
#include "tests/harness/scenario_file.h"
#include "tests/support/sampling.h"

namespace squall::scenarios {
namespace {

Scenario parsed(const std::string& text) {
  auto scenario = parse_scenario(text, "x.toml", "x");
  EXPECT_TRUE(scenario.has_value()) << scenario.error().to_string() << "\n" << text;
  return scenario.value_or(Scenario{});
}

std::vector<std::string> texts_of_shipped() {
  std::vector<std::string> texts;
  for (const auto& entry : std::filesystem::recursive_directory_iterator{std::getenv("SQUALL_SCENARIOS")}) {
    if (entry.path().extension() != ".toml") continue;
    texts.push_back(load_scenario_file(entry.path()).value().text);
  }
  std::ranges::sort(texts);
  return texts;
}

std::string trace_of(const Scenario& scenario, std::uint64_t seed, std::chrono::seconds until) {
  RunOptions options;
  options.seed = seed;
  options.until = until;
  const auto result = run_scenario(scenario, options);
  return result ? result->trace : result.error().to_string();
}

TEST(Print, EveryShippedScenarioReadsTheSameOnceItIsPrinted) {
  const std::vector<std::string> texts = texts_of_shipped();
  ASSERT_GT(texts.size(), 50U);
  for (const std::string& text : texts) {
    const std::string printed = print_scenario(parsed(text));
    EXPECT_EQ(print_scenario(parsed(printed)), printed);
    EXPECT_LE(std::ranges::count(printed, '\n'), std::ranges::count(text, '\n') + 1) << printed;
  }
}

TEST(Print, RunsAreTheSameOfWhatIsPrintedAndOfWhatIsFrozen) {
  const std::vector<std::string> texts = texts_of_shipped();
  for (std::size_t at = 0; at < texts.size(); at += 5) {
    if (!in_test_sample(at / 5)) continue;
    const Scenario scenario = parsed(texts[at]);
    const std::string trace = trace_of(scenario, 3, std::chrono::seconds{8});
    EXPECT_EQ(trace_of(parsed(print_scenario(scenario)), 3, std::chrono::seconds{8}), trace) << scenario.title;
    const std::string frozen = print_scenario(freeze(scenario, 3));
    EXPECT_EQ(trace_of(parsed(frozen), 3, std::chrono::seconds{8}), trace) << frozen;
  }
}

// Members of one protocol cannot be given what only the others have: what was drawn could not be read again.
TEST(Print, WhatIsFrozenIsAScenarioWhateverProtocolWasDrawn) {
  const Scenario scenario = parsed(R"toml(
title = "x"
[[topic]]
name = "orders"
[[workload]]
consume = "orders"
group = "billing"
protocol = "choice(eager, cooperative, consumer)"
assignor = "sticky"
session_timeout = "7s"
)toml");
  std::set<std::string> drawn;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    const WorkloadSpec frozen = parsed(print_scenario(freeze(scenario, seed))).workloads.at(0);
    drawn.insert(frozen.protocol.to_string() + " " + frozen.assignor.to_string());
  }
  EXPECT_THAT(drawn, testing::ElementsAre("consumer ", "cooperative ", "eager sticky"));
}

TEST(Print, LeavesOutDefaults) {
  EXPECT_EQ(print_scenario(parsed(R"toml(
title = "a \"title\""
[cluster]
brokers = 1
config = { "log.segment.bytes" = "uniform(1000, 2000)", "log.dir.failure.timeout.ms" = 5 }
[[topic]]
name = "orders"
partitions = 1
[[workload]]
produce = "orders"
rate = "1/m"
batch_size = "16KiB"
[[fault]]
every = "2500ms"
pause = { node = "any.broker", for = "1s" }
[run]
duration = "1m"
seeds = "7..7"
)toml")),
            R"toml(title = "a \"title\""

[cluster]
config = { "log.dir.failure.timeout.ms" = 5, "log.segment.bytes" = "uniform(1000, 2000)" }

[[topic]]
name = "orders"

[[workload]]
produce = "orders"
rate = "0.016/s"

[[fault]]
every = "2.5s"
pause = {}

[run]
seeds = 7
)toml");
}

TEST(Print, QuantitiesComeBackToTheLastDigit) {
  for (const Unit unit : {Unit::duration, Unit::count, Unit::bytes, Unit::rate, Unit::probability, Unit::factor}) {
    for (const std::int64_t quantity : {0, 1, 999, 1'000, 1'500, 12'345, 16'384, 250'000, 999'999, 1'000'000}) {
      const std::string text = write_quantity(quantity, unit);
      EXPECT_EQ(parse_quantity(text, unit).value_or(-1), quantity) << text;
    }
  }
  EXPECT_EQ(write_quantity(1'234'567'890, Unit::duration), "1.23456789s");
  EXPECT_EQ(write_quantity(-1'500'000'000, Unit::duration), "-1.5s");
  EXPECT_EQ(write_quantity(1'572'864, Unit::bytes), "1536KiB");
}

}  // namespace
}  // namespace squall::scenarios
