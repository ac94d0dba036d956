// Measures client-side failover times over a grid, on the simulator or on real processes.
#pragma once

#include <cstddef>
#include <expected>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "reports/compare/client_times.h"
#include "sim/targets/process/target_choice.h"
#include "tools/squall/compare/compare_grid.h"

namespace squall::tools {

struct ClientGridResult {
  std::vector<reports::ClientTimes> times;      // in the order of the grid; a point without a measured run is left out
  std::map<std::string, std::string> failures;  // why a run was not measured, by the arguments that repeat it
  std::size_t runs = 0;
};

// Rejects the first mode or fault of the grid that the target cannot run. Starts nothing.
[[nodiscard]] std::expected<void, std::string> check_grid_on(const scenarios::TargetChoice& target, const Grid& grid);

// Runs `jobs` child processes at a time; 0: one per core. Fails if it cannot start one. The target must use virtual time.
[[nodiscard]] std::expected<ClientGridResult, std::string> simulate_client_grid(const Grid& grid, std::size_t jobs,
                                                                                const scenarios::TargetChoice& target = {},
                                                                                bool shows_progress = false);

// Runs one cluster at a time, because clusters would compete for the machine. `after_run` receives the result so far.
[[nodiscard]] ClientGridResult measure_client_grid(const scenarios::TargetChoice& target, const Grid& grid, bool shows_progress,
                                                   const std::function<void(const ClientGridResult&)>& after_run = {});

}  // namespace squall::tools
