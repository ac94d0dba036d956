// The check link_drill: a link of its own goes through random changes and a promotion, between two idle and healthy clusters.
// The state of its mirror is then known exactly, which it is not under faults and load.
#pragma once

#include "sim/features/link/link_state.h"

namespace squall::scenarios {

// Whether expect.enforced names the check, and the source still exists.
[[nodiscard]] bool has_link_drill(const LinkRunState& link);
// May wait.
void run_link_drill(LinkRunState& link, runtime::World& world, Instant deadline);

}  // namespace squall::scenarios
