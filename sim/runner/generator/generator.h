// Generates the scenarios of `squall fuzz` (docs/reference/fuzz.md).
#pragma once

#include <array>
#include <span>
#include <string>
#include <vector>

#include "sim/scenario/language/table.h"
#include "sim/search/generator/choices.h"

namespace squall::generator {

// The values of `Recipe::required`.
[[nodiscard]] std::span<const std::string_view> required_feature_names();

struct GeneratedScenario {
  std::string name;             // one of scenario_names()
  std::string text;             // an ordinary scenario file
  scenarios::Table document{};  // the same as a tree
};

// The same recipe gives the same text on every machine.
[[nodiscard]] GeneratedScenario generate(const Recipe& recipe);

// One name per metadata mode, in alphabetical order.
[[nodiscard]] std::vector<std::string> scenario_names();
[[nodiscard]] std::vector<std::string_view> sampled_action_names();

inline constexpr std::size_t continuations_max = 3;        // of one recipe
inline constexpr std::uint64_t derived_seeds = 1'000'000;  // a derived recipe draws seeds below this

// Samples a part of `parent` again.
[[nodiscard]] Recipe mutate(const Recipe& parent, Random& random);

}  // namespace squall::generator
