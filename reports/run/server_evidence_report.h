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
// The Java type behind the first finding; empty if there is none.
[[nodiscard]] std::string leading_exception_type(const RunResult& result);
// Describes an unexplained exception of a run whose first finding is another violation; empty if there is none.
[[nodiscard]] std::string unexplained_exception_text(const RunResult& result);

}  // namespace squall::scenarios
