// Rejects a scenario that needs more than its target can do, before anything is started.
#pragma once

#include <optional>
#include <string_view>

#include "sim/scenario/plan/plan.h"
#include "sim/targets/target.h"

namespace squall::scenarios {

// A key of the fault that only server programs support; empty if it has none.
[[nodiscard]] std::string_view server_program_key_of(const FaultSpec& fault);
[[nodiscard]] std::optional<LanguageError> find_server_program_key(const Scenario& scenario);

[[nodiscard]] std::optional<LanguageError> find_missing_capability(const Scenario& scenario, const Plan& plan, Target& target);

}  // namespace squall::scenarios
