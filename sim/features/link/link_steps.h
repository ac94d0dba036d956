// The operator steps of a scenario with a link. They change the clusters only through admin requests.
#pragma once

#include "core/client/links.h"
#include "sim/engine/operator/running_step.h"
#include "sim/features/link/link_state.h"

namespace squall::scenarios {

[[nodiscard]] client::LinkSettings scenario_link_settings(const Cluster& run);
// Whether the same request may succeed later.
[[nodiscard]] bool is_transient(const client::LinkError& error);

// Blocks its fiber until the step is done or rejected.
[[nodiscard]] StepResult run_link_step(LinkRunState& link, RunningStep& step, Random& random);

}  // namespace squall::scenarios
