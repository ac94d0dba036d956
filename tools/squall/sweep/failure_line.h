// Passes a run's failure from its process to the search, as one line of the run's output.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sim/runner/runner.h"
#include "sim/search/shrink/failure.h"

namespace squall::tools {

// Empty if no check has failed.
[[nodiscard]] std::string failure_line(const scenarios::Scenario& scenario, const scenarios::RunResult& result,
                                       const std::vector<scenarios::Firing>& firings);
// Removes that line from `output`.
[[nodiscard]] std::optional<scenarios::Failure> take_failure_line(std::string& output);

}  // namespace squall::tools
