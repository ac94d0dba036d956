// A scenario with everything written down that a seed draws before the run: values of the cluster, the topics and the
// workloads, which faults are in it, the faults of the swarm. With that seed both give the same trace.
#pragma once

#include <cstdint>

#include "sim/scenario/language/scenario.h"

namespace squall::scenarios {

// What is drawn later stays a distribution: the values of faults, and of each record or poll. Draws from streams named after
// what is drawn, so that a new key in one table moves no other.
[[nodiscard]] Scenario freeze(const Scenario& scenario, std::uint64_t seed);

}  // namespace squall::scenarios
