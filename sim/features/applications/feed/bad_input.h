// The step `bad_input`: another producer writes records that a consumer may not expect.
#pragma once

#include "sim/engine/operator/running_step.h"
#include "sim/features/applications/feed/feeder.h"

namespace squall::scenarios {

// The records are derived from the feed's latest ones, and go to the same partitions.
[[nodiscard]] StepResult run_bad_input(RunningStep& step, const Feeder& feed, Random& random);

}  // namespace squall::scenarios
