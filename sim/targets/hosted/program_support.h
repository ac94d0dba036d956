// Checks each server program against the part of a scenario that it runs.
#pragma once

#include <optional>

#include "sim/targets/hosted/program_set.h"

namespace squall::scenarios {

// A setting must be known to the program that first starts with it. A later program inherits the file, as in a real upgrade.
[[nodiscard]] std::optional<LanguageError> find_unsupported_by_programs(const ProgramSet& programs, const Scenario& scenario,
                                                                        const Plan& plan);

}  // namespace squall::scenarios
