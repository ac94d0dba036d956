// The cause and the usual fix of a failed run with applications. It is JSON, because runs happen in other processes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/json.h"
#include "reports/run/fate_text.h"
#include "sim/record/input_fate.h"
#include "sim/runner/runner.h"

namespace squall::scenarios {

struct OutcomeProblem;

// False for a check of Squall's own cluster.
[[nodiscard]] bool judges_applications(std::string_view check);
// The cause and the usual fix of a finding in the traffic. Empty for an unknown name.
[[nodiscard]] std::string finding_explanation(std::string_view name);

// The input's fate, and the mistake in the service's traffic that explains it.
[[nodiscard]] FateText problem_text(const OutcomeProblem& problem, const RunResult& result);
// The same for the first finding of any kind.
[[nodiscard]] FateText first_finding_cause(const RunResult& result);
// Its `what`. For an outcome, the cause and the usual fix follow.
[[nodiscard]] std::string finding_text(const Finding& finding, const RunResult& result);
// Returns the slowest input of all outcomes, or null if no input has a measured delay.
[[nodiscard]] const InputDelay* slowest_input_of(const RunResult& result);

// Explains the first finding.
// Keys: origin ("application" or "cluster"), check, code, what, cause, fix, faults, delays, warnings, output, stacks,
// virtual_time.
[[nodiscard]] Json diagnosis_json(const RunResult& result);
[[nodiscard]] std::string diagnosis_text(JsonView diagnosis);
[[nodiscard]] Json stacks_json(const ApplicationsResult& programs);
// The stacks that --stacks has read. Empty for any other run with applications.
[[nodiscard]] std::string read_stacks_text(const RunResult& result, bool is_whole);
// Whether virtual time may explain a run that went wrong without a fault. Empty for any other run.
[[nodiscard]] std::string virtual_time_doubt(const RunResult& result);
// Lines for that doubt, unless it is empty, and for the command that settles it.
[[nodiscard]] std::string virtual_time_text(std::string_view doubt, std::string_view command);
// Lines for the last output of the programs.
[[nodiscard]] std::string last_output_text(const RunResult& result);

// How a second run of a failure ended.
enum class Rerun : std::uint8_t { identical, same_failure, not_repeated };
// Keys: result, message. `difference` is from run_difference.h.
[[nodiscard]] Json rerun_json(Rerun rerun, bool is_virtual_time, std::string_view difference);

// An indented line with a label. Empty if `text` is.
[[nodiscard]] std::string labelled_line(std::string_view label, std::string_view text);

}  // namespace squall::scenarios
