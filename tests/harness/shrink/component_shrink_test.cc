#include <gtest/gtest.h>

#include <algorithm>

#include "sim/runner/component_scenario.h"
#include "sim/scenario/language/print.h"
#include "sim/search/shrink/shrink.h"

namespace squall::scenarios {
namespace {

// A roll after an append of several records fails.
class RollAfterAppendTrials final : public Trials {
 public:
  std::vector<std::optional<Failure>> run(const std::vector<Trial>& trials, const Failure& like, Wanted) override {
    const auto operations = sequence_of(trials.at(0).scenario, like.seed).value().operations;
    const auto append =
        std::ranges::find_if(operations, [](const auto& one) { return one.name() == "append" && one.number("records") > 1; });
    const bool fails = std::any_of(append, operations.end(), [](const auto& one) { return one.name() == "roll"; });
    return {fails ? std::optional{like} : std::nullopt};
  }
  [[nodiscard]] std::size_t batch_size() const override { return 1; }
  [[nodiscard]] double spent() const override { return 0; }
};

TEST(ComponentShrink, KeepsOnlyTheOperationsAndArgumentsThatMatter) {
  const Scenario scenario = parse_scenario("title = 't'\n[component]\nname = 'log'", "x", "x").value();
  RollAfterAppendTrials trials;
  Failure failure;
  while (!trials.run({{scenario, failure.seed, {}}}, failure, Trials::Wanted::all).front()) ASSERT_LT(++failure.seed, 20U);
  const Shrunk shrunk = shrink(scenario, failure, trials, nullptr);
  EXPECT_TRUE(shrunk.complete);
  EXPECT_EQ(print_scenario(shrunk.scenario), R"(title = "t"

[component]
name = "log"
operations = [
  "append records=2",
  "roll",
]
)");
}

}  // namespace
}  // namespace squall::scenarios
