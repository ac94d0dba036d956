// The search on a large scenario whose failure shows only in some runs.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "sim/scenario/language/print.h"
#include "sim/search/shrink/shrink.h"

namespace squall::scenarios {
namespace {

// Thirteen nodes, twenty faults and 26 settings.
Scenario generated_scenario() {
  std::string text = "title = 'generated'\n[cluster]\nbrokers = 5\ncontrollers = 3\n";
  for (int key = 0; key < 26; ++key) text += fmt::format("config.\"setting.{}\" = {}\n", key, key + 10);
  text += "[[topic]]\nname = 'a'\nreplication = 3\n[[topic]]\nname = 'b'\npartitions = 4\n";
  text += "[[workload]]\nproduce = 'b'\n[[workload]]\nproduce = 'a'\n[[workload]]\nconsume = 'b'\ngroup = 'g'\nclients = 3\n";
  for (int fault = 0; fault < 20; ++fault) {
    const std::string_view kind = fault == 4 ? "restart" : fault == 9 ? "power_cut" : fault % 2 == 0 ? "pause" : "crash";
    text += fmt::format("[[fault]]\nat = '{}ms'\n{} = {{ node = 'broker.{}' }}\n", 500 + 500 * fault, kind,
                        fault == 9 ? 4 : fault % 5 + 1);
  }
  return parse_scenario(text + "[run]\nduration = '12s'\n", "x.toml", "x").value();
}

// A restart and a power cut of different brokers, with one setting and a replicated topic that is written.
bool has_the_bug(const Scenario& scenario) {
  const auto restart = std::ranges::find(scenario.faults, FaultKind::restart, &FaultSpec::kind);
  const auto power_cut = std::ranges::find(scenario.faults, FaultKind::power_cut, &FaultSpec::kind);
  return restart != scenario.faults.end() && power_cut != scenario.faults.end() &&
         restart->node->number != power_cut->node->number &&
         std::ranges::count(scenario.cluster.config, "setting.7", &ConfigEntries::value_type::first) > 0 &&
         std::ranges::count(scenario.workloads, "a", &WorkloadSpec::topic) > 0 && scenario.topics.front().replication == 3;
}

class FlakyTrials final : public Trials {
 public:
  std::uint64_t percent = 100;      // of the runs with the bug and the first seed that fail
  std::uint64_t other_seeds = 100;  // likewise, with other seeds
  std::size_t budget = 2'000;
  std::size_t width = 1;
  std::size_t runs = 0;
  // If set, the failure comes after the heal, when the time to recover is over.
  std::function<bool(const Scenario&)> does_not_recover;

  [[nodiscard]] Failure failure_of(const Scenario& scenario, std::uint64_t seed) const {
    Failure failure;
    failure.seed = seed;
    failure.check = does_not_recover ? "recovers" : "acknowledged_survive";
    failure.under_way = does_not_recover ? scenario.run.duration + scenario.run.heal : std::chrono::seconds{11};
    failure.at = failure.under_way + std::chrono::seconds{1};
    for (std::size_t index = 0; index < scenario.faults.size(); ++index) {
      failure.firings.push_back({index, Duration{scenario.faults[index].at.least()}, std::chrono::seconds{1}, {}, {}, {}});
    }
    return failure;
  }

  std::vector<std::optional<Failure>> run(const std::vector<Trial>& trials, const Failure&, Wanted wanted) override {
    std::vector<std::optional<Failure>> failures(trials.size());
    for (std::size_t at = 0; at < trials.size() && spent() < 1; ++at) {
      ++runs;
      const Trial& trial = trials[at];
      const bool shows = Random{trial.seed}.fork(trial.scenario.digest).chance(trial.seed == 1 ? percent : other_seeds, 100);
      if (!(does_not_recover ? does_not_recover(trial.scenario) : shows && has_the_bug(trial.scenario))) continue;
      failures[at] = failure_of(trial.scenario, trial.seed);
      if (wanted == Wanted::first) break;
    }
    return failures;
  }
  [[nodiscard]] std::size_t batch_size() const override { return width; }
  [[nodiscard]] double spent() const override { return static_cast<double>(runs) / static_cast<double>(budget); }

  Shrunk shrink_generated() {
    const Scenario scenario = generated_scenario();
    return shrink(scenario, failure_of(scenario, 1), *this, nullptr);
  }
};

void expect_minimal(const Scenario& scenario) {
  SCOPED_TRACE(print_scenario(scenario));
  EXPECT_TRUE(has_the_bug(scenario));
  EXPECT_EQ(scenario.faults.size(), 2U);
  EXPECT_EQ(scenario.cluster.config.size(), 1U);
  EXPECT_EQ(scenario.topics.size(), 1U);
  EXPECT_EQ(size_of(scenario, 1).nodes, 4);
}

TEST(ShrinkLarge, AReliableFailureTakesFewRunsAndTheSameOnesOnAnyNumberOfCores) {
  FlakyTrials one_core;
  const Shrunk shrunk = one_core.shrink_generated();
  expect_minimal(shrunk.scenario);
  EXPECT_TRUE(shrunk.complete);
  EXPECT_LT(one_core.runs, 250U);
  FlakyTrials three_cores;
  three_cores.width = 3;
  EXPECT_EQ(print_scenario(three_cores.shrink_generated().scenario), print_scenario(shrunk.scenario));
  EXPECT_EQ(three_cores.runs, one_core.runs);
}

TEST(ShrinkLarge, AFailureOfOneRunInSevenShrinks) {
  FlakyTrials trials;
  trials.percent = trials.other_seeds = 14;
  expect_minimal(trials.shrink_generated().scenario);
}

TEST(ShrinkLarge, AFailureOfOnlyOneSeedShrinks) {
  FlakyTrials trials;
  trials.percent = 50;
  trials.other_seeds = 0;
  const Shrunk shrunk = trials.shrink_generated();
  expect_minimal(shrunk.scenario);
  EXPECT_EQ(shrunk.failure.seed, 1U);
}

TEST(ShrinkLarge, ASmallBudgetGoesToTheFaults) {
  FlakyTrials trials;
  trials.budget = 60;
  const Shrunk shrunk = trials.shrink_generated();
  EXPECT_FALSE(shrunk.complete);
  EXPECT_LE(shrunk.scenario.faults.size(), 5U);
  EXPECT_THAT(print_scenario(shrunk.scenario), testing::Not(testing::HasSubstr("#"))) << "the result is tidied all the same";
}

TEST(ShrinkLarge, KeepsTheSettingsWithoutWhichACorrectClusterWouldNotRecover) {
  const auto lacks = [](const Scenario& scenario, std::string_view key) {
    return std::ranges::count(scenario.cluster.config, key, &ConfigEntries::value_type::first) == 0;
  };
  FlakyTrials trials;
  trials.does_not_recover = [&](const Scenario& one) {
    const bool too_slow = lacks(one, "setting.3") && one.run.heal < std::chrono::minutes{1};
    const bool never_works = lacks(one, "setting.5") && !lacks(one, "setting.7");
    return has_the_bug(one) || (!one.faults.empty() && too_slow) || never_works;
  };
  const Scenario shrunk = trials.shrink_generated().scenario;
  EXPECT_TRUE(has_the_bug(shrunk)) << print_scenario(shrunk);
  EXPECT_FALSE(lacks(shrunk, "setting.5"));
  EXPECT_LE(shrunk.cluster.config.size(), 3U);
}

}  // namespace
}  // namespace squall::scenarios
