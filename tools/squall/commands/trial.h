// One run of `squall shrink`, in a process of its own: what it says on standard output, and what is made of that.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "harness/scenario/language/scenario.h"
#include "harness/scenario/plan/run_id.h"
#include "harness/search/shrink/failure.h"

namespace squall::tools {

// To be called in the child. The run stops at the virtual time `until`. A failed assert ends the process, told like other
// failures.
[[nodiscard]] int run_trial(const scenarios::Scenario& scenario, std::uint64_t seed,
                            const std::vector<scenarios::Branch>& branches, std::optional<Duration> until);
// The first failure in what a process said; nothing if no check failed.
[[nodiscard]] std::optional<scenarios::Failure> read_trial(const std::string& said, std::uint64_t seed);

}  // namespace squall::tools
