// The sampled faults of a generated scenario: their actions, targets, triggers and lengths.
#pragma once

#include <cstdint>
#include <span>

#include "sim/search/generator/choices.h"
#include "sim/search/generator/draft.h"

namespace squall::generator {

inline constexpr std::int64_t sampled_faults_max = 20;

// The actions that need no feature.
[[nodiscard]] std::span<const Action> common_actions();

// Call it after all features. Its decisions are below "faults/" and "fault/N/", with N from 1.
void add_faults(Draft& draft, const Choices& choices);

}  // namespace squall::generator
