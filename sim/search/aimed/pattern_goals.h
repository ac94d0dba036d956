// The errors that a fault pattern is for. A program that meets none of them has not been tested by the pattern.
#pragma once

#include <string_view>
#include <vector>

namespace squall::scenarios {

// Kafka's error names, and the words of met_errors.h. Empty if the pattern's faults hit the program or its requests directly,
// so that their effect is enough.
[[nodiscard]] std::vector<std::string_view> goals_of(std::string_view pattern);

}  // namespace squall::scenarios
