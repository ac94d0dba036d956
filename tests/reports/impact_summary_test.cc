#include "reports/sweep/impact_summary.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "reports/sweep/impact_text.h"

namespace squall::reports {
namespace {

struct ImpactSummary : testing::Test {
  Database results = Database::open("", "p").value();
  Reader reader{results};

  void SetUp() override {
    ASSERT_TRUE(
        results.add({"a@1#0000000f", "a", 1}, R"({"verdict":"held","series":[],"impact":{"complete":true,"records_lost":5,
      "outage_s":9.5,"produce_latency":{"count":0,"p99_s":0},"waived":[{"checks":["x","y"],"subject":"t","reason":"a\nb"}]}})"));
    ASSERT_TRUE(
        results.add({"a@2#0000000f", "a", 2}, R"({"verdict":"failed","impact":{"complete":false,"records_lost":7,"outage_s":2},
      "explanations":[{"subject":"t/0","summary":"why","steps":[{"at_s":1.5,"kind":"fault","node":"n","text":"cut"}]}]})"));
    ASSERT_TRUE(results.add({"b@1#0000000f", "b", 1}, R"({"verdict":"failed"})"));
  }
  Json of(const std::vector<std::int64_t>& runs) { return impact_summary(reader, runs); }
};

TEST_F(ImpactSummary, AddsRecordsAndTakesTheLongestOutageOfTheSelectedRuns) {
  Json all = of({1, 2, 3});
  EXPECT_EQ(integer_of(all, "runs_measured"), 2);
  EXPECT_EQ(real_of(all, "outage_s"), 9.5);
  EXPECT_EQ(loss_clause(all), "; 12 acknowledged records lost in 2 runs (5 in runs that passed)");
  EXPECT_EQ(loss_clause(of({1})), "; 5 acknowledged records lost in 1 run (permitted loss)");
  EXPECT_EQ(explanation_lines(all["worst_run"]["explanations"]),
            "  events leading to the fault on t/0: why\n       1.500s  fault       n: cut\n");
  EXPECT_THAT(impact_lines(all), testing::HasSubstr("  waived in 1 run: x, y: a\\nb\n"));
}

TEST_F(ImpactSummary, UnmeasuredValuesAreNullAndPartialOnesAreLowerBounds) {
  EXPECT_TRUE(of({3})["records_lost"].is_null() && of({3})["records_lost"].exists());
  EXPECT_TRUE(of({1})["produce_p99_s"].is_null() && of({1})["produce_p99_s"].exists());
  EXPECT_EQ(impact_lines(of({})), "impact: not measured\n");
  EXPECT_THAT(impact_table(impact_by_scenario(reader)), testing::ContainsRegex("a +1/2 .* >=12 .*\n  b +0/1 +not measured"));
}

TEST_F(ImpactSummary, AnEditedScenarioGetsItsOwnRow) {
  ASSERT_TRUE(results.add({"a@1#000000aa", "a", 1}, R"({"verdict":"held","impact":{"complete":true,"records_lost":0}})"));
  std::vector<std::string> rows;
  const Json scenarios = impact_by_scenario(reader);
  for (const JsonView one : scenarios.elements()) rows.push_back(text_of(one, "digest") + " " + one["records_lost"].dump());
  EXPECT_THAT(rows, testing::ElementsAre("0000000f 12", "000000aa 0", "0000000f null"));
}

}  // namespace
}  // namespace squall::reports
