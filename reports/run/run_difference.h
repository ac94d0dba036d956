// Where two runs of the same applications with the same seed first differ.
#pragma once

#include <string>

#include "core/base/json.h"

namespace squall::scenarios {

// Takes the member `applications` of two JSON reports with logs. Empty if their output and requests are equal.
[[nodiscard]] std::string first_difference_text(JsonView first, JsonView second);

}  // namespace squall::scenarios
