// Counts in text for people.
#pragma once

#include <concepts>
#include <string>
#include <string_view>

namespace squall {

// Returns "1 run" or "2 runs". The plural of `noun` must be regular.
template <std::integral Count>
[[nodiscard]] std::string counted(Count count, std::string_view noun) {
  return std::to_string(count).append(" ").append(noun).append(count == 1 ? "" : "s");
}

}  // namespace squall
