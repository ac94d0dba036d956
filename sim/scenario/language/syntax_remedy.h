// Advice for common TOML syntax errors, derived from the text at the error's position.
#pragma once

#include <string>
#include <string_view>

#include "sim/scenario/language/document.h"

namespace squall::scenarios {

// Returns a clause to append to the parser's message, or an empty string.
[[nodiscard]] std::string syntax_remedy(std::string_view text, Place place);

}  // namespace squall::scenarios
