// Copies what a finished run has counted and measured into its result.
#pragma once

#include <optional>

#include "harness/runner/runner.h"

namespace squall::scenarios {

struct RunContext;

// Only the first `own_faults` faults are the scenario's, if that is given. The runner adds the verdict.
[[nodiscard]] RunResult collect_result(RunContext& run, std::optional<std::size_t> own_faults);

}  // namespace squall::scenarios
