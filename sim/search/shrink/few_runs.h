// Shrinks a scenario with applications or server programs, in tens of runs where shrink.h takes thousands.
//
// It removes faults first, and then waiting, replicas and records. The cluster, the applications' settings and the outcomes
// stay, because a correct program may need them. Without applications, it also removes workloads.
#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include "sim/search/shrink/shrink.h"

namespace squall::scenarios {

// `needs_faults`: the caller has seen that the scenario does not fail without faults.
[[nodiscard]] Shrunk shrink_in_few_runs(Shrunk failing, Trials& trials, bool needs_faults,
                                        const std::function<void(std::string_view, const Shrunk&)>& on_step);

// The first part of that, which changes only the faults.
[[nodiscard]] Shrunk remove_needless_faults(Shrunk failing, Trials& trials,
                                            const std::function<void(std::string_view, const Shrunk&)>& on_step);

// Empty if the scenario has no faults.
[[nodiscard]] std::optional<Scenario> without_any_fault(const Scenario& scenario);

}  // namespace squall::scenarios
