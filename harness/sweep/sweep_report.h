// What a sweep says when it ends.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "harness/sweep/fault_ledger.h"
#include "harness/sweep/sweep.h"
#include "harness/sweep/sweep_findings.h"
#include "reports/database/database.h"

namespace squall::tools {

// Marked places of the code (base/reached.h).
struct Reached {
  std::uint64_t points = 0;
  std::vector<std::string> never;
  [[nodiscard]] std::int64_t share() const;  // of all, in millionths
};
// By all runs of this program that the database has.
[[nodiscard]] Reached reached_of(reports::Database& results);

struct SweepOutcome {
  const std::vector<reports::RunRow>& runs;  // by scenario and seed
  std::uint64_t scenarios = 0;
  std::uint64_t branches = 0;  // among the runs
  std::uint64_t known = 0;     // from an earlier sweep
  std::uint64_t verified = 0;  // made twice
  std::uint64_t left = 0;      // not run
  Reached reached;
  std::int64_t reach_wanted = 0;  // in millionths
  FaultLedger faults;
  std::chrono::duration<double> wall{};
  double runs_a_second = 0;
  bool interrupted = false;

  [[nodiscard]] std::vector<const reports::RunRow*> broken() const;
  [[nodiscard]] bool reached_enough() const { return reached.share() >= reach_wanted; }
  [[nodiscard]] std::string coverage_shortfall() const;
  // There were runs, all held, and they came about enough.
  [[nodiscard]] bool good() const { return !runs.empty() && broken().empty() && reached_enough(); }
};

// The explanation of the worst run in an impact summary. Empty if it has none.
[[nodiscard]] std::string worst_run_lines(const reports::Json& impact);

void print_sweep_text(const SweepOutcome& outcome, SweepFindings& findings, const SweepArguments& arguments);
void print_sweep_json(const SweepOutcome& outcome, SweepFindings& findings);
// False if it cannot be written.
[[nodiscard]] bool write_junit(const SweepOutcome& outcome, SweepFindings& findings, const std::string& path);

}  // namespace squall::tools
