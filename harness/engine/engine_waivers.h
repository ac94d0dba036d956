// The waivers of the checks on the run itself.
#pragma once

#include "harness/verdict/catalogue.h"

namespace squall::scenarios {

inline const WaiverRule step_awaits_rebuild_rule{
    "step_awaits_rebuild", WaiverBasis::workload, "steps_finish",
    "the step waits for replicas that are still being copied at the rate that their limit allows"};

}  // namespace squall::scenarios
