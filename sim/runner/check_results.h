// What a run's result says about its checks and waivers.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/scenario/language/error.h"
#include "sim/verdict/check_list.h"

namespace squall::scenarios {

struct ExpectSpec;
struct RunResult;
struct Scenario;

// The counts are sums over the clusters. The flags are set if they hold in any cluster.
struct CheckResult : CheckCounts {
  std::string name;
  std::string property;
  bool is_safety = true;
  bool is_wholly_waived = false;  // it had comparisons, and none was enforced
  bool is_wholly_waived_by_faults = false;
};

[[nodiscard]] std::vector<const CheckInfo*> checks_in_report_order();
// Adds one cluster's findings, counts and waivers. `cluster` is empty for the first.
void add_check_results(const CheckList& checks, bool has_inspector, std::string_view cluster, RunResult& result);

// For `enforced` and `waivers` of [expect]: a name that does not exist, and a sentence for each requirement that is not met.
[[nodiscard]] std::optional<LanguageError> find_unknown_expected_name(const Scenario& scenario);
[[nodiscard]] std::vector<std::string> unmet_waiver_requirements(const ExpectSpec& expect, const RunResult& result);

}  // namespace squall::scenarios
