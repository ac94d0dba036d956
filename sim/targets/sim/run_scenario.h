// Runs a scenario on the simulator.
#pragma once

#include <expected>
#include <functional>
#include <vector>

#include "sim/runner/runner.h"
#include "sim/world/simulation.h"

namespace squall::scenarios {

// Adds the options that only the simulator has.
struct RunOptions : RunnerOptions {
  std::vector<Branch> branches;                 // where to switch to another seed, in order
  OnReached on_reached;                         // may be empty
  std::function<void(sim::Simulation&)> ready;  // called before the first node is added, for example to observe the trace
  std::optional<WallTime> wall_start;           // of all nodes' clocks; empty: the simulator's default
  std::uint64_t held_bytes = 32U << 20U;        // see Simulation::generate_content
};

// Returns an error for a scenario that the servers reject, such as one with an unknown property.
[[nodiscard]] std::expected<RunResult, LanguageError> run_scenario(const Scenario& scenario, const RunOptions& options);

}  // namespace squall::scenarios
