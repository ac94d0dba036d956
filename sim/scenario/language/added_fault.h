// Parses a fault that is added to a run in progress: a `[[fault]]` table, written as JSON.
#pragma once

#include <expected>
#include <span>
#include <string>

#include "core/base/json.h"
#include "sim/scenario/language/scenario.h"

namespace squall::scenarios {

// Applies the rules of a scenario file, except that the trigger is optional and `at` counts from now. `faults` are those of the
// run so far, and `elapsed` is the time since its workloads began. The error is one line that starts with the key.
// An unnamed fault gets a name that no other has.
[[nodiscard]] std::expected<FaultSpec, std::string> parse_added_fault(JsonView table, const Scenario& scenario,
                                                                      std::span<const FaultSpec> faults, Duration elapsed);

// The error in that form.
[[nodiscard]] std::string added_fault_error(const LanguageError& error, const FaultSpec& fault);

}  // namespace squall::scenarios
