// Starts the invariant checks of a run, and tells them which faults weaken the invariants.
#pragma once

#include <optional>
#include <string_view>

#include "harness/targets/sim/observers/invariant_checks.h"

namespace squall::scenarios {

struct Plan;
struct RunContext;

// The run's target must have an inspector.
void start_invariant_checks(RunContext& run);

// See `InvariantScope::steps_clocks`.
[[nodiscard]] bool steps_clocks(const Plan& plan);
// See `InvariantScope::compaction_times`.
[[nodiscard]] std::optional<CompactionTimes> compaction_times(const Plan& plan, std::string_view topic);

}  // namespace squall::scenarios
