// The parts of a run's report that only a component search has.
#pragma once

#include <string>

#include "core/base/json.h"
#include "sim/runner/runner.h"

namespace squall::scenarios {

// The operations with their results, and the verdict.
[[nodiscard]] std::string component_text(const RunResult& result, bool is_verbose);
[[nodiscard]] Json component_json(const RunResult& result, bool is_verbose);

}  // namespace squall::scenarios
