// The text and the HTML report of `squall doctor --what-if`. Both show the `what_if` object of the JSON report.
#pragma once

#include <string>

#include "core/base/json.h"

namespace squall::reports {

[[nodiscard]] std::string what_if_text(JsonView answers);
[[nodiscard]] std::string what_if_page(JsonView answers);

}  // namespace squall::reports
