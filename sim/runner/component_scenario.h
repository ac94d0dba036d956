// Runs a scenario that has a [component].
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "sim/components/framework/component.h"
#include "sim/runner/runner.h"

namespace squall::scenarios {

// Followed by a component, it names the scenario that `squall fuzz` runs for it.
inline constexpr std::string_view generated_component_prefix = "fuzz:component:";

[[nodiscard]] std::expected<Scenario, LanguageError> generated_component_scenario(std::string_view component,
                                                                                  std::uint64_t seed);
[[nodiscard]] std::expected<components::Sequence, LanguageError> sequence_of(const Scenario& scenario, std::uint64_t seed);
[[nodiscard]] Scenario with_sequence(Scenario scenario, const components::Sequence& sequence);
// Uses only `seed` and `on_assert` of the options.
[[nodiscard]] std::expected<RunResult, LanguageError> run_component(const Scenario& scenario, const RunnerOptions& options);

}  // namespace squall::scenarios
