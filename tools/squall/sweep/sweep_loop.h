// What `squall sweep` and `squall fuzz` share: runs in worker processes, the results database, budgets and the final report.
#pragma once

#include <chrono>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "tools/squall/sweep/run_source.h"
#include "tools/squall/sweep/sweep.h"
#include "tools/squall/sweep/sweep_jobs.h"

namespace squall::tools {

struct SweepSettings {
  std::vector<SweepScenario> scenarios;  // by name
  // The scenarios only name groups of runs, and each run brings its own text. Such a run may be inconclusive without failing.
  bool generated = false;
  bool measures_needed_faults = false;  // of the failures of generated runs on server programs
  std::string identity;                 // the same in all shards of a sweep
  std::string description;              // of the sweep, for reports
  std::string real_target;              // its label; empty: the simulator
  bool has_programs = false;            // a scenario has applications
  std::string server_programs;          // their labels; empty if no scenario has any
  std::string server_installations;     // the labels with digests
  Shard shard;
  std::size_t jobs = 1;
  std::uint64_t failures_max = 0;  // 0: no limit
  std::optional<std::chrono::duration<double>> budget;
  std::optional<std::chrono::duration<double>> cpu_budget;
  std::int64_t verify = 0;  // in millionths
  std::int64_t reach = 0;   // likewise
  bool shows_progress = false;

  [[nodiscard]] bool has_budget() const { return budget || cpu_budget; }
};

// Fills in the members from `shard` on.
[[nodiscard]] std::expected<SweepSettings, std::string> common_sweep_settings(const SweepArguments& arguments);

// Returns the exit code.
[[nodiscard]] int run_sweep(const SweepArguments& arguments, const SweepSettings& settings, RunSource& source);

}  // namespace squall::tools
