// Reports the replica comparison, the logs and the failures of server programs.
#pragma once

#include <string>

#include "core/base/json.h"
#include "sim/runner/runner.h"

namespace squall::scenarios {

// Empty for a run on another target.
[[nodiscard]] std::string server_evidence_text(const RunResult& result);
// Requires `RunResult::hosted`.
[[nodiscard]] Json server_evidence_json(const RunResult& result);

}  // namespace squall::scenarios
