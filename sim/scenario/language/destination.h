// The destination of a link, as a scenario of its own.
#pragma once

#include "sim/scenario/language/scenario.h"

namespace squall::scenarios {

// Its topics are the mirrors and the other topics of its workloads. Those are the workloads that move at a cutover. Its faults
// are those that target it, written as for a single cluster. It has no impact bounds. `source` must have a link.
[[nodiscard]] Scenario destination_of(const Scenario& source);

}  // namespace squall::scenarios
