#include "sim/runner/generator/generator.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "sim/scenario/language/scenario.h"
#include "sim/search/feedback/corpus.h"
#include "tools/squall/sweep/scenario_runs.h"

namespace squall::generator {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

TEST(Generator, ScenariosAndTheirMutationsAreValid) {
  Random random{1};
  std::set<std::string> names;
  for (std::uint64_t seed = 1; seed <= 150; ++seed) {
    Recipe recipe{seed, seed};
    for (int generation = 0; generation < 3; ++generation) {
      const GeneratedScenario generated = generate(recipe);
      const auto scenario = scenarios::parse_scenario(generated.text, "generated", generated.name);
      ASSERT_TRUE(scenario) << scenario.error().to_string() << "\n" << generated.text;
      EXPECT_EQ(scenario->run.first_seed, recipe.run_seed);
      names.insert(generated.name);
      recipe = mutate(recipe, random);
    }
  }
  EXPECT_THAT(names, ::testing::ElementsAreArray(scenario_names()));
}

TEST(Generator, StorageFocusDamagesDataInEveryScenario) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    const GeneratedScenario generated = generate({.seed = seed, .run_seed = seed, .required = "storage"});
    const auto scenario = scenarios::parse_scenario(generated.text, "generated", generated.name);
    ASSERT_TRUE(scenario) << scenario.error().to_string() << "\n" << generated.text;
    EXPECT_THAT(generated.text, HasSubstr("name = \"damage-1\""));
  }
}

TEST(Generator, StorageFaultsCombineWithTieringCompactionAndTransactions) {
  std::set<std::vector<bool>> combinations;
  for (std::uint64_t seed = 1; seed <= 400; ++seed) {
    const std::string text = generate({.seed = seed, .run_seed = seed, .required = "storage"}).text;
    combinations.insert({text.contains("\n[store]\n"), text.contains("\ntable = "), text.contains("\ntransactions = ")});
  }
  EXPECT_EQ(combinations.size(), 8U);
}

TEST(Generator, ALinkCombinesWithTheOtherFeatures) {
  std::set<std::string_view> missing{"\n[store]\n",
                                     "\n[security]\n",
                                     "\n[migration]\n",
                                     "\ntable = ",
                                     "\ntransactions = ",
                                     "\ngroup = ",
                                     "wipe = { node = \"destination(",
                                     "power_cut = { node = \"destination("};
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    const std::string text = generate({.seed = seed, .run_seed = seed, .required = "link"}).text;
    const auto scenario = scenarios::parse_scenario(text, "generated", "generated");
    EXPECT_TRUE(scenario) << seed << ": " << scenario.error().to_string();
    std::erase_if(missing, [&](std::string_view part) { return text.contains(part); });
  }
  EXPECT_THAT(missing, IsEmpty());
}

TEST(Generator, FollowersOnSlowDisksFetchSeveralBatchesPerSync) {
  const auto value_of = [](const std::string& text, const std::string& key) {
    const std::string start = "\"" + key + "\" = ";
    const std::size_t at = text.find(start);
    return at == std::string::npos ? std::int64_t{1} << 20U
                                   : std::int64_t{std::stoll(text.substr(text.find_first_not_of('"', at + start.size())))};
  };
  int checked = 0;
  for (std::uint64_t seed = 1; seed <= 600; ++seed) {
    const std::string text = generate({seed, seed}).text;
    if (!text.contains("hdd-1g") || value_of(text, "broker.session.timeout.ms") >= 4000) continue;
    ++checked;
    EXPECT_GE(value_of(text, "replica.fetch.response.max.bytes"), 2048) << seed;
    EXPECT_GE(value_of(text, "replica.fetch.max.bytes"), 2048) << seed;
  }
  EXPECT_GT(checked, 0);
}

TEST(Generator, EachFocusHasItsFeatureInEveryScenario) {
  for (const auto& [required, workload] : {std::pair{"compaction", "\ntable = "},
                                           {"transactions", "\ntransactions = "},
                                           {"tiered", "\n[store]\n"},
                                           {"groups", "\ngroup = "},
                                           {"quorum", "\ncontrollers = "},
                                           {"replication", "replica.lag.time.max.ms"},
                                           {"zookeeper", "\nensemble = "},
                                           {"link", "\n[link]\n"}}) {
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
      const GeneratedScenario generated = generate({.seed = seed, .run_seed = seed, .required = required});
      const auto scenario = scenarios::parse_scenario(generated.text, "generated", generated.name);
      ASSERT_TRUE(scenario) << scenario.error().to_string() << "\n" << generated.text;
      EXPECT_THAT(generated.text, HasSubstr(workload));
    }
  }
}

TEST(Generator, ResamplingTheFaultsKeepsTheClusterAndWorkloads) {
  const std::string parent = generate({7, 7}).text;
  const std::string child = generate({7, 7, {{"fault/", 99}}}).text;
  const std::size_t faults = parent.find("[[fault]]");
  ASSERT_NE(faults, std::string::npos);
  EXPECT_NE(parent, child);
  EXPECT_EQ(parent.substr(0, faults), child.substr(0, faults));
}

TEST(Choices, ScaledReachesBothBoundsAndEveryMagnitude) {
  std::map<int, int> by_digits;
  std::set<std::int64_t> values;
  for (std::uint64_t seed = 1; seed <= 1000; ++seed) {
    const Recipe recipe{seed};
    const std::int64_t value = Choices{recipe}.scaled("size", 3, 99'999);
    values.insert(value);
    ++by_digits[static_cast<int>(std::to_string(value).size())];
  }
  EXPECT_EQ(*values.begin(), 3);
  EXPECT_EQ(*values.rbegin(), 99'999);
  for (int digits = 1; digits <= 5; ++digits) EXPECT_GT(by_digits[digits], 100) << digits;
}

// Runs 600 runs, in which scenario 0 takes ten times as long as the others and only scenario 2 finds new states.
std::vector<double> seconds_by_scenario(tools::RunOrder order) {
  const std::vector<tools::SweepScenario> scenarios(3, {{}, {1, 100'000}});
  tools::ScenarioRuns runs{scenarios, {}, order};
  std::vector<double> seconds(3);
  for (int nth = 0; nth < 600; ++nth) {
    const tools::PlannedRun run = runs.next({}).value().value();
    tools::RunFeedback feedback{.wall = std::chrono::milliseconds{run.scenario == 0 ? 1000 : 100}};
    if (run.scenario == 2) feedback.new_items.push_back({.number = 1});
    seconds[run.scenario] += feedback.wall.count();
    runs.ended(run, feedback);
  }
  return seconds;
}

TEST(ScenarioRuns, ABudgetIsSharedEquallyOrByYield) {
  const std::vector<double> equal = seconds_by_scenario(tools::RunOrder::equal_time);
  EXPECT_NEAR(equal[0], equal[1], 1.01);
  EXPECT_NEAR(equal[2], equal[1], 0.11);
  const std::vector<double> by_yield = seconds_by_scenario(tools::RunOrder::by_yield);
  EXPECT_GT(by_yield[2], 5 * by_yield[1]);
  EXPECT_GT(by_yield[1], 1);
}

TEST(ScenarioRuns, AShardHasTheSameRunsInEveryOrder) {
  const std::vector<tools::SweepScenario> scenarios{{{}, {1, 7}}, {{}, {5, 6}}, {{}, {1, 12}}};
  const auto runs_of = [&](std::uint64_t shard, tools::RunOrder order) {
    tools::ScenarioRuns runs{scenarios, {shard, 3}, order};
    std::multiset<std::pair<std::size_t, std::uint64_t>> all;
    while (const auto run = runs.next({}).value()) {
      all.emplace(run->scenario, run->seed);
      runs.ended(*run, {.wall = std::chrono::seconds{static_cast<std::int64_t>(run->scenario) + 1}});
    }
    return all;
  };
  for (std::uint64_t shard = 1; shard <= 3; ++shard) {
    EXPECT_EQ(runs_of(shard, tools::RunOrder::by_seed).size(), 7U);
    EXPECT_EQ(runs_of(shard, tools::RunOrder::equal_time), runs_of(shard, tools::RunOrder::by_seed));
  }
}

}  // namespace
}  // namespace squall::generator
