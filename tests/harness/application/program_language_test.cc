#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/features/applications/programs/output_log.h"
#include "sim/scenario/language/print.h"
#include "sim/scenario/overrides/override.h"
#include "sim/scenario/plan/freeze.h"

namespace squall::scenarios {
namespace {

std::expected<Scenario, LanguageError> with_one_application(const std::string& rest, Clients clients = Clients::simulated) {
  return parse_scenario("title = 't'\n[[application]]\nname = 'billing'\ncommand = ['b']\n" + rest, "x.toml", "x", clients);
}

TEST(ApplicationLanguage, ErrorsNameTheRemedy) {
  const std::string fault = "[[fault]]\nat = '1s'\n";
  const std::string second = "[[application]]\ncommand = ['c']\n";
  const std::vector<std::pair<std::string, std::string>> rows{
      {"check = 'python3 audit.py'", "for a shell line use"},
      {"setup = []", "must list a program"},
      {"env = { a.b = 'c' }", "a name that has dots"},
      {"replicas = 33", "at most 32"},
      {"ready = { port = true }", "add one to the application"},
      {"ready = { outptu = 'a' }", "did you mean \"output\""},
      {"runs = 'to-completion'\nrestart = 'always'", "use \"on-failure\""},
      {"after = ['biling']", "did you mean \"billing\""},
      {"after = ['db']\n" + second + "name = 'db'\nafter = ['billing']", "would never start"},
      {second + "name = 'billing-1'", "collides"},
      {second + "name = 'Billing'", "collides"},
      {second + "name = 'broker'", "choose another"},
      {second + "name = '../a'", "must start with a letter"},
      {"[run]\nscale = 10", "remove this key"},
      {"[[topic]]\nname = 't'\n[link]", "cannot be combined with [link]"},
      {fault + "crash = { node = 'application(billing/2)' }", "raise its `replicas`"},
      {fault + "crash = { node = 'application(billing/0)' }", "count from 1"},
      {fault + "pause = { node = 'client(billing)' }", "application(NAME)"},
      {fault + "disk_slow = { node = 'any.application' }", "cannot target an application"},
      {fault + "deploy = { application = 'biling' }", "did you mean \"billing\""},
      {"[[fault]]\non = { request = 'Fetc' }\ncrash = {}", "did you mean \"Fetch\""},
      {"[[fault]]\non = { output = 'a', where = { node = 'billing' } }\ncrash = {}", "billing-1"},
      {"[[fault]]\non = { output = 'a' }\ndisk_full = { node = 'event.node' }", "cannot target an application"},
  };
  for (const auto& [rest, error] : rows) {
    const auto scenario = with_one_application(rest);
    EXPECT_THAT(scenario ? "no error" : scenario.error().message, testing::HasSubstr(error)) << rest;
  }
  EXPECT_THAT(with_one_application("", Clients::outside).error().message, testing::HasSubstr("use `squall run --time real`"));
}

TEST(ApplicationLanguage, ThePrinterKeepsFaults) {
  const std::vector<std::string> faults{
      "at = \"launch\"\ncrash = { node = \"application(billing/1)\" }",
      "on = { response = \"Fetch\", count = 3, since = \"5s\", where = { application = \"billing\" } }\nwipe = { node = "
      "\"event.node\" }",
      "at = \"1s\"\ndeploy = { application = \"billing\", command = [\"c\"], env = { A = \"1\" } }"};
  for (const std::string& fault : faults) {
    EXPECT_THAT(print_scenario(with_one_application("[[fault]]\n" + fault).value()), testing::HasSubstr(fault));
  }
}

TEST(ApplicationLanguage, OverridesReachAbsentTablesAndSettingsOfRealClients) {
  const std::vector<Override> overrides{{"application.billing.replicas", "3"},
                                        {"env.MODE", "1.50"},
                                        {"ready.output", "up"},
                                        {"num.partitions", "4"},
                                        {"group.initial.rebalance.delay.ms", "0"}};
  const auto scenario = with_overrides(with_one_application("").value(), overrides);
  ASSERT_TRUE(scenario) << scenario.error();
  EXPECT_EQ(scenario->applications[0].replicas.least(), 3);
  EXPECT_EQ(scenario->applications[0].env.at("MODE"), "1.50");
  EXPECT_EQ(scenario->applications[0].ready.output, "up");
}

TEST(ApplicationLanguage, ASwarmReachesServersApplicationsAndConsumerApis) {
  const Scenario frozen =
      freeze(with_one_application("[swarm]\ncount = 300\nbetween = '10ms'\n"
                                  "faults = ['crash', 'partition', 'request_error', 'deploy', 'scale', 'disk_slow']")
                 .value(),
             1);
  std::set<std::string> seen;
  for (const FaultSpec& fault : frozen.faults) {
    if (fault.kind == FaultKind::crash && fault.node) seen.insert(fault.node->to_string());
    if (fault.kind == FaultKind::request_error) seen.insert(fault.value("api").to_string());
  }
  EXPECT_THAT(seen, testing::IsSupersetOf({"any.broker", "any.application", "event.node", "Produce", "Fetch", "OffsetCommit"}));
  const auto again = parse_scenario(print_scenario(frozen), "x.toml", "x");
  ASSERT_TRUE(again) << again.error().to_string();
  EXPECT_EQ(print_scenario(*again), print_scenario(frozen));
}

TEST(ProgramOutput, KeepsTheFirstAndLastLinesAndSplitsLongOnes) {
  OutputLog log{nullptr};
  const auto print = [&](const std::string& text) { log.append("a-1", supervisor::OutputStream::out, text, {}, nullptr); };
  print("fir");
  print("st\r\n" + std::string(1'000 * OutputLog::line_bytes_max, 'x') + "\n");
  print("a\nb\nError: \x1b\n\tat Main.java");
  log.flush("a-1", {});
  EXPECT_EQ(log.line_count("a-1"), 1'005U);
  EXPECT_THAT(log.last_output("a-1", {}), testing::StrCaseEq(R"(its last output: "a" | "b" | "Error: \x1b")"));
  ApplicationsResult result;
  log.move_into(result, {});
  EXPECT_EQ(result.output.front().text, "first");
  EXPECT_EQ(result.output.back().text, "\tat Main.java");
  EXPECT_LT(result.output.size(), 170U);
  EXPECT_EQ(result.output.size() + result.output_lines_dropped, 1'005U);
}

}  // namespace
}  // namespace squall::scenarios
