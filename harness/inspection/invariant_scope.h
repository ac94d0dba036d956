// Starts the invariant checks of a run, and tells them which faults weaken the invariants.
#pragma once

namespace squall::scenarios {

struct RunContext;

// The run's target must have an inspector.
void start_invariant_checks(RunContext& run);

}  // namespace squall::scenarios
