// The levels of `metadata.version`, including those that only Kafka 3.x can run.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "broker/storage/format_options.h"

namespace squall::scenarios {

// `release` is a name such as "3.9" or "3.3-IV0".
[[nodiscard]] inline std::optional<std::int16_t> metadata_level_of(std::string_view release) {
  using Level = std::pair<std::string_view, std::int16_t>;
  constexpr auto early_levels = std::to_array<Level>({{"3.0", 1},
                                                      {"3.0-IV1", 1},
                                                      {"3.1", 2},
                                                      {"3.1-IV0", 2},
                                                      {"3.2", 3},
                                                      {"3.2-IV0", 3},
                                                      {"3.3-IV0", 4},
                                                      {"3.3-IV1", 5},
                                                      {"3.3-IV2", 6}});
  const auto* const early = std::ranges::find(early_levels, release, &Level::first);
  return early != early_levels.end() ? std::optional{early->second} : broker::metadata_version_of_release(release);
}

}  // namespace squall::scenarios
