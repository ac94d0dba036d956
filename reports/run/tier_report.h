// The upload lag and the use of the object store, in the reports of a run with a [store].
#pragma once

#include <string>

#include "core/base/json.h"
#include "sim/targets/tier_inspector.h"

namespace squall::scenarios {

// Lines for the "activity" section.
[[nodiscard]] std::string tier_text(const TierMeasures& tiers);
[[nodiscard]] Json tier_json(const TierMeasures& tiers);

}  // namespace squall::scenarios
