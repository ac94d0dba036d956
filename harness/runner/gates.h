// Whether a run in which every check held has done enough to prove anything.
#pragma once

#include <string>
#include <vector>

#include "harness/runner/runner.h"
#include "harness/scenario/plan/plan.h"

namespace squall::scenarios {

// What it has too little of, a sentence each: records, operations, faults, and what the faults were to bring about.
[[nodiscard]] std::vector<std::string> gates_closed_by(const RunResult& result, const ExpectSpec& expect, const Plan& plan);

}  // namespace squall::scenarios
