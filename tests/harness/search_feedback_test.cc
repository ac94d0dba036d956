// The parts of `squall fuzz` that learn from earlier runs.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <set>

#include "core/base/reached.h"
#include "sim/runner/generator/generator.h"
#include "sim/search/feedback/corpus.h"
#include "sim/search/feedback/corpus_file.h"
#include "sim/search/feedback/distiller.h"
#include "sim/search/feedback/feature_time.h"
#include "sim/targets/sim/run_scenario.h"

namespace squall::tools {
namespace {

using generator::Recipe;
using ItemKind = CoveredItem::Kind;

std::vector<std::pair<Duration, std::uint64_t>> states_of(const Recipe& recipe) {
  std::vector<std::pair<Duration, std::uint64_t>> states;
  scenarios::RunOptions options;
  options.seed = recipe.run_seed;
  options.on_state = [&](const scenarios::ReachedState& state) { states.emplace_back(state.at, state.number); };
  EXPECT_TRUE(run_scenario(scenarios::parse_scenario(generate(recipe).text, "generated", "generated").value(), options));
  return states;
}

TEST(CoverageRecorder, SendsEachStateOnceBesideTheResult) {
  CoverageRecorder recorder;
  for (const std::uint64_t number : {7U, 9U, 7U}) recorder.state({number});
  std::string output = "result\n" + recorder.line({});
  EXPECT_EQ(std::ranges::count(take_coverage(output).items, ItemKind::state, &CoveredItem::kind), 2);
  EXPECT_EQ(output, "result\n");
}

TEST(Continuation, ReachesItsParentsStateAtTheSameTime) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    Recipe recipe{.seed = seed, .run_seed = seed, .required = "storage"};
    const auto states = states_of(recipe);
    const auto middle = states.at(states.size() / 2);
    recipe.continuations = {{{middle.first, "broker-1", ""}, seed}};
    EXPECT_THAT(states_of(recipe), ::testing::Contains(middle)) << generate(recipe).text;
  }
}

TEST(Continuation, IsValidForAnyMoment) {
  std::uint64_t seed = 0;
  for (const std::string_view focus : generator::required_feature_names()) {
    for (const char* node : {"broker-1", "broker-2", "broker-9", "controller-1", "zookeeper-1", "destination-1", "\"\n"}) {
      for (const Duration at : {Duration{}, Duration{900'000'000}, Duration::max()}) {
        const Recipe recipe{
            .seed = ++seed, .continuations = {{{at, node, "users-0"}, 1}, {{at, node, ""}, 2}}, .required = focus};
        const auto scenario = scenarios::parse_scenario(generate(recipe).text, "generated", "generated");
        EXPECT_TRUE(scenario) << corpus_text({recipe}) << scenario.error().to_string();
      }
    }
  }
}

TEST(Corpus, PrefersTheEntryWhoseStateIsStillRare) {
  const CoveredItem rare{ItemKind::state, 1};
  const CoveredItem common{ItemKind::state, 2};
  CoverageCounts counts;
  Corpus corpus;
  corpus.add({.seed = 10}, counts.add({{rare}}), 1000);
  corpus.add({.seed = 20}, counts.add({{common}}), 1000);
  for (int run = 0; run < 100; ++run) EXPECT_TRUE(counts.add({{common}}).empty());
  Random random{1};
  for (int nth = 0; nth < 20; ++nth) {
    EXPECT_EQ(corpus.mutation(counts, random).seed, 10U);
  }
}

TEST(Distiller, KeepsTheCheapestRunsThatReachEverything) {
  const CoveredItem probe{ItemKind::probe, 1};
  const CoveredItem block{ItemKind::block, 1};
  Distiller distiller;
  distiller.add({.seed = 1}, {{probe, block}, 900'000});
  distiller.add({.seed = 2}, {{block}, 1000});
  distiller.add({.seed = 3}, {{probe}, 1000});
  distiller.add({.seed = 4}, {{{ItemKind::block, 2}}, 900'000});
  distiller.add({.seed = 5}, {{{ItemKind::state, 1}}, 1000});
  EXPECT_EQ(corpus_text(distiller.distil()), corpus_text({{.seed = 3}, {.seed = 2}, {.seed = 4}}));
}

TEST(FeatureTime, GoesToTheFeatureWithUnreachedProbes) {
  RunCoverage reached;
  for (std::size_t index = 0; index < reached_points().size(); ++index) {
    if (!std::string_view{reached_points()[index]->name()}.starts_with("cleaner"))
      reached.items.push_back({ItemKind::probe, index});
  }
  CoverageCounts counts;
  for (int run = 0; run < 100; ++run) counts.add(reached);
  FeatureTime time;
  std::map<std::string_view, double> spent;
  for (int run = 0; run < 2000; ++run) {
    const std::string_view feature = time.next(counts);
    const std::uint64_t cost = feature == "link" ? 100'000 : 20'000;
    time.ended(feature, cost);
    spent[feature] += static_cast<double>(cost);
  }
  EXPECT_NEAR(spent["compaction"] / spent["tiered"], 3, 0.1);
  EXPECT_NEAR(spent["link"] / spent["tiered"], 1, 0.1);
}

TEST(CorpusFile, TheBuiltInOneHasValidScenariosOfEveryFeature) {
  std::set<std::string_view> features;
  for (const Recipe& recipe : built_in_corpus()) {
    EXPECT_TRUE(scenarios::parse_scenario(generate(recipe).text, "generated", "generated")) << corpus_text({recipe});
    features.insert(recipe.required);
  }
  EXPECT_THAT(features, ::testing::UnorderedElementsAreArray(generator::required_feature_names()));
}

TEST(CorpusFile, KeepsTheScenario) {
  const Recipe recipe{7, 8, {{"fault/", 9}}, {{{Duration{1000}, "broker-2", "orders-0"}, 5}}, "storage"};
  EXPECT_THAT(generate(recipe).text, ::testing::HasSubstr("continuation-1"));
  EXPECT_EQ(generate(parse_corpus("\r\n" + corpus_text({recipe})).value().at(0)).text, generate(recipe).text);
  EXPECT_EQ(parse_corpus(corpus_text({recipe}) + R"({"focus": "all", "seed": -1, "run_seed": 1})").error(),
            "line 2 has no valid \"seed\"");
}

}  // namespace
}  // namespace squall::tools
