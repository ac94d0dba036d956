// JUnit's XML, as CI servers read it: a test case for each scenario, and one for each run that did not hold.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "reports/database/database.h"

namespace squall::reports {

// One line.
[[nodiscard]] std::string xml_escaped(std::string_view text);

// The <properties> and <system-out> of a test case.
struct JunitDetails {
  std::vector<std::pair<std::string, std::string>> properties;
  std::string output;
};
// Is called with the runs of a test case: all passed runs of a scenario, or one run that did not pass.
using DescribeCase = std::function<JunitDetails(std::span<const RunRow* const>)>;

// `runs` are in order: by scenario, then by seed. `how_to_replay` gives the text that stands below what was found in a run.
// Each scenario of `not_run` becomes a skipped test case.
[[nodiscard]] std::string junit_report(std::span<const RunRow> runs,
                                       const std::function<std::string(const RunRow&)>& how_to_replay,
                                       const DescribeCase& describe = {}, std::span<const std::string> not_run = {});

}  // namespace squall::reports
