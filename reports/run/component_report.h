// The parts of a run's report that only a component search has.
#pragma once

#include <string>

#include "base/json.h"
#include "harness/runner/runner.h"

namespace squall::scenarios {

// The operations with their results, and the verdict.
[[nodiscard]] std::string component_text(const RunResult& result, bool is_verbose);
[[nodiscard]] Json component_json(const RunResult& result, bool is_verbose);

}  // namespace squall::scenarios
