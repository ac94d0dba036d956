// Tells the reader when an outage depends on a client timeout that differs from the Java client's default.
#pragma once

#include "harness/engine/cluster.h"
#include "harness/verdict/impact/impact.h"

namespace squall::scenarios {

// Needs the partitions, errors and rebalances of `impact`.
void add_timeout_notes(const Plan& plan, Impact& impact);

}  // namespace squall::scenarios
