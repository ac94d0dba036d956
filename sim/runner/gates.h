// Whether a run in which every check held has done enough to prove anything.
#pragma once

#include <string>
#include <vector>

#include "sim/runner/runner.h"
#include "sim/scenario/plan/plan.h"

namespace squall::scenarios {

// The gates: what a run must have done, or it proves nothing. A sentence for each that it did not do.
struct Gates {
  std::int64_t acked_min = 1;
  std::int64_t read_min = 1;
  std::int64_t faults_min = 0;
  std::int64_t operations_min = 0;
};
[[nodiscard]] std::vector<std::string> closed_gates(const Gates& gates, const Tally& tally, std::uint64_t faults_that_hit);

// What it has too little of, a sentence each: records, operations, faults, and what the faults were to bring about.
[[nodiscard]] std::vector<std::string> gates_closed_by(const RunResult& result, const ExpectSpec& expect, const Plan& plan);

// A sentence for each probe of `expect.reached` that the current run has not hit.
[[nodiscard]] std::vector<std::string> unmet_probe_requirements(const ExpectSpec& expect);

}  // namespace squall::scenarios
