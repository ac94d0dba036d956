// The runs of `squall test` without faults. They repeat until the programs have their topics and their input.
#pragma once

#include <expected>
#include <set>
#include <string>

#include "sim/runner/runner.h"
#include "sim/search/shrink/failure.h"
#include "tools/squall/test/search_limits.h"
#include "tools/squall/test/test_request.h"

namespace squall::tools {

struct Baseline {
  // Without faults. If `result` failed, it is the scenario of that run. Otherwise it also has what the run showed, such as
  // inferred outcomes.
  scenarios::Scenario scenario{};
  scenarios::RunResult result{};
  double wall_seconds = 0;
  std::set<std::string> fed_topics{};      // by Squall's choice, and not by the scenario file
  std::set<std::string> unfed_topics{};    // a run failed while they had default records, and the services have other work
  std::set<std::string> repeating_jobs{};  // producers that send the same records again at each start
  bool has_default_records = false;
  bool has_inferred_outcomes = false;
  bool is_from_cache = false;
  std::string obstacle{};  // printable lines, if the last run shows that the programs cannot be tested
  // A budget for virtual time is too short for real time. After that fallback, the runs up to the first with faults may exceed
  // it.
  Duration extra_time{};
};

// The error says why the programs cannot be tested, and what to change. Its lines are printable.
[[nodiscard]] std::expected<Baseline, std::string> run_baseline(const TestArguments& arguments, const TestRequest& request,
                                                                const SearchLimits& limits);

// Whether the baseline already shows that `control`, which has no faults, does not have that failure.
[[nodiscard]] bool is_baseline_a_control(const Baseline& baseline, scenarios::Scenario control,
                                         const scenarios::Failure& failure);

}  // namespace squall::tools
