// The step `drain`.
#pragma once

#include <span>

#include "sim/engine/operator/running_step.h"

namespace squall::scenarios {

// Evicts the pods in turn, each as soon as the disruption budget allows. It ends when all their successors are ready.
[[nodiscard]] StepResult run_drain(RunningStep& step, std::span<const NodeIndex> targets, Random& random);

}  // namespace squall::scenarios
