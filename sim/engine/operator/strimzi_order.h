// The order in which Strimzi's operator restarts pods, and the conditions for which it waits.
#pragma once

#include <span>

#include "sim/engine/operator/running_step.h"

namespace squall::scenarios {

// Waits until one of the servers that are `left` may be restarted, and returns it.
[[nodiscard]] NodeIndex await_strimzi_choice(RunningStep& step, std::span<const NodeIndex> left);

// As a readiness probe: the server has finished its start, and is not stopping. It need not be in sync.
[[nodiscard]] bool is_pod_ready(Cluster& cluster, NodeIndex node);

}  // namespace squall::scenarios
