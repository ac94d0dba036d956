// Mistakes in a `transactions` workload get an error that names the remedy.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "sim/scenario/language/print.h"
#include "sim/scenario/language/scenario.h"

namespace squall::scenarios {
namespace {

using testing::HasSubstr;

// Returns the printed scenario, or the error.
std::string parse_workloads(const std::string& text) {
  const auto scenario = parse_scenario("title = 't'\n[[topic]]\nname = 'a'\n[[topic]]\nname = 'b'\n" + text, "x.toml", "x");
  return scenario ? print_scenario(*scenario) : scenario.error().to_string();
}

TEST(TransactionLanguage, APipelineKeepsItsInputAndNamesItsGroup) {
  EXPECT_THAT(parse_workloads("[[workload]]\ntransactions = 'a'\n[[workload]]\nname = 'g'\ntransactions = 'b'\ninput = 'a'\n"
                              "[[fault]]\nat = '1s'\ncrash = { node = 'coordinator(g)' }\n"),
              HasSubstr("input = \"a\""));
}

TEST(TransactionLanguage, AnInputNeedsAnEarlierWriter) {
  const std::string pipeline = "[[workload]]\ntransactions = 'b'\ninput = 'a'\n";
  EXPECT_THAT(parse_workloads(pipeline), HasSubstr("no workload writes \"a\""));
  EXPECT_THAT(parse_workloads(pipeline + "[[workload]]\ntransactions = 'a'\n"), HasSubstr("must come before the pipeline"));
  EXPECT_THAT(parse_workloads("[[workload]]\ntransactions = 'a'\ninput = 'a'\n"), HasSubstr("is also the pipeline's output"));
  EXPECT_THAT(parse_workloads("[[workload]]\ntransactions = 'a'\ninput = 'c'\n"), HasSubstr("there is no [[topic]] \"c\""));
}

TEST(TransactionLanguage, KeysWithoutAnEffectAreRejected) {
  EXPECT_THAT(parse_workloads("[[workload]]\ntransactions = 'a'\nprotocol = 'eager'\n"),
              HasSubstr("applies only to a pipeline"));
  EXPECT_THAT(parse_workloads("[[workload]]\nproduce = 'a'\n[expect]\ntorn_max = 0\n"), HasSubstr("has nothing to measure"));
}

TEST(TransactionLanguage, OtherWorkloadsCannotShareTheTopic) {
  EXPECT_THAT(parse_workloads("[[workload]]\ntransactions = 'a'\n[[workload]]\nconsume = 'a'\n"),
              HasSubstr("read it with `readers` or `input`"));
}

}  // namespace
}  // namespace squall::scenarios
