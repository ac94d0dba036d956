// What a fault pattern changes in the scenario of its run, and whether that run has tested it.
#pragma once

#include <string>

#include "core/base/json.h"
#include "sim/scenario/language/scenario.h"
#include "sim/search/aimed/episode.h"

namespace squall::tools {

// For all needs but the table [kubernetes].
void apply_needs(const scenarios::RunNeeds& needs, scenarios::Scenario& scenario);

// Whether the pattern's faults had an effect in the run with this report, and the application met an error that it is for.
[[nodiscard]] bool was_tested(const std::string& pattern, const std::string& application, const scenarios::Scenario& scenario,
                              JsonView run);

}  // namespace squall::tools
