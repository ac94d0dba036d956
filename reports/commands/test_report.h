// The output of `squall test`. docs/reference/test.md describes it.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/json.h"
#include "reports/run/differences_report.h"

namespace squall::reports {

// What the runs without faults showed. Each string is a sentence, and may hold users' text.
// Starts an entry of `problems` that the verdict line mentions.
inline constexpr std::string_view library_bug_prefix = "known library bug: ";

struct TestSetup {
  std::string subject{};  // the command or the scenario
  std::string time{};     // "virtual" or "real"
  std::string mode{};
  std::vector<std::string> learned{};
  std::vector<std::string> checked{};
  std::vector<std::string> not_checked{};
  std::vector<std::string> suggested_outcomes{};  // TOML
  bool checks_results = false;
  bool has_server_programs = false;
  std::string time_name{};                   // such as "virtual time"
  std::set<std::string> unchecked_inputs{};  // fed topics
};

struct TestFailure {
  std::uint64_t run = 0;  // 0: without faults
  Json diagnosis{};
  Json rerun{};  // null if the second run did not finish
  std::size_t faults_before = 0;
  std::size_t faults_after = 0;
  std::size_t shrink_runs = 0;
  bool is_minimal = false;
  std::string replay{};  // a shell line
  std::string bundle{};
  std::string scenario{};
  std::string page{};                      // empty if the run's process died
  std::string pattern{};                   // empty if it is unknown
  std::set<std::string> other_patterns{};  // that failed in the same way

  [[nodiscard]] bool is_in_cluster() const { return diagnosis["origin"].string() != "application"; }
};

struct PatternUse {
  std::string name;
  std::uint64_t runs = 0;  // that passed, and in which it had an effect
};

struct TestReport {
  TestSetup setup{};
  std::uint64_t runs = 0;  // with faults
  std::uint64_t passed = 0;
  std::uint64_t inconclusive = 0;
  std::string inconclusive_reason{};  // the first
  std::vector<PatternUse> patterns{};
  std::map<std::string, std::uint64_t> warnings{};        // runs by finding
  std::map<std::string, std::string> warning_examples{};  // the first evidence of each
  std::set<std::string> problems{};
  scenarios::DifferenceCounts differences{};
  std::vector<TestFailure> failures{};  // the first decides the verdict
  std::string scenario_file{};
  bool interrupted = false;
  double wall_s = 0;
  double cpu_s = 0;
  std::int64_t patterns_wanted = 0;  // in millionths
  bool requires_results = false;
  bool has_ended_work = false;  // steady work also stopped in a longer run without faults

  // "held", "failed", "cluster-failed", "did-nothing" or "interrupted".
  [[nodiscard]] std::string verdict() const;
};

[[nodiscard]] std::string test_setup_text(const TestSetup& setup);
// For a failure after which the search goes on.
[[nodiscard]] std::string test_found_text(const TestFailure& failure);
[[nodiscard]] std::string test_result_text(const TestReport& report);
[[nodiscard]] std::string test_json(const TestReport& report);
[[nodiscard]] std::string test_junit(const TestReport& report);
// For a program that could not be tested.
[[nodiscard]] std::string test_error_junit(const std::string& subject, const std::string& error);

}  // namespace squall::reports
