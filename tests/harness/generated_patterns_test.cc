// Rare fault patterns change the workloads that other parts of the generator have added.
#include <gtest/gtest.h>

#include "sim/runner/generator/generator.h"
#include "sim/scenario/language/scenario.h"

namespace squall::generator {
namespace {

// The pattern may set acks=1, which some other producer keys do not allow.
TEST(GeneratedPatterns, LeaderChurnLeavesTheProducerValid) {
  constexpr int wanted = 100;
  int found = 0;
  for (std::uint64_t seed = 1; seed <= 50'000 && found < wanted; ++seed) {
    const GeneratedScenario generated = generate({.seed = seed, .run_seed = seed});
    if (!generated.text.contains("leader churn")) continue;
    ++found;
    const auto scenario = scenarios::parse_scenario(generated.text, "generated", generated.name);
    ASSERT_TRUE(scenario) << seed << ": " << scenario.error().to_string();
  }
  EXPECT_EQ(found, wanted);
}

}  // namespace
}  // namespace squall::generator
