// Lists the checks that a run did not apply in full, and why.
#pragma once

#include <vector>

#include "harness/verdict/impact/impact.h"

namespace squall::scenarios {

struct RunContext;

[[nodiscard]] std::vector<Waiver> waivers_of(RunContext& run);

}  // namespace squall::scenarios
