// Rejects a scenario that needs more than its target can do, before anything is started.
#pragma once

#include <optional>

#include "harness/scenario/plan/plan.h"
#include "harness/targets/target.h"

namespace squall::scenarios {

[[nodiscard]] std::optional<LanguageError> find_missing_capability(const Scenario& scenario, const Plan& plan, Target& target);

}  // namespace squall::scenarios
