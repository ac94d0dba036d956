// Turns a simulation into the figures of the report. docs/reference/doctor-what-if.md describes the JSON.
#pragma once

#include "core/base/json.h"
#include "tools/squall/doctor/what_if/simulate.h"

namespace squall::what_if {

// An answer whose figures are all null.
[[nodiscard]] Json unanswered(const Question& question, std::string_view status, const std::string& reason);
[[nodiscard]] Json answer_of(const Model& model, const Question& question, const Experiment& experiment,
                             const Outcome& outcome);

}  // namespace squall::what_if
