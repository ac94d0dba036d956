// A scenario as the text of a file: short, and always the same for the same scenario. What has its default is left out.
#pragma once

#include <string>

#include "sim/scenario/language/scenario.h"
#include "sim/scenario/language/table.h"

namespace squall::scenarios {

[[nodiscard]] Table document_of(Scenario scenario);
// `parse_scenario` makes an equal scenario of it, with the same runs.
[[nodiscard]] std::string print_scenario(const Scenario& scenario);

}  // namespace squall::scenarios
