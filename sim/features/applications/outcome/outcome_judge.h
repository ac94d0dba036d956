// Compares the inputs and results of one declaration with its promise. docs/reference/outcomes.md has the rules.
#pragma once

#include "sim/features/applications/outcome/outcome_report.h"
#include "sim/features/applications/outcome/process_history.h"
#include "sim/features/applications/outcome/record_ids.h"
#include "sim/verdict/check_list.h"

namespace squall::scenarios {

// The sources in `records` replace those of `spec`. Each way to fail gives one finding.
[[nodiscard]] OutcomeSummary judge_outcome(CheckList& checks, const OutcomeSpec& spec, const OutcomeRecords& records,
                                           const ProcessHistory& history);
// Likewise, but it does not affect the run.
[[nodiscard]] OutcomeSummary preview_outcome(const OutcomeSpec& spec, const OutcomeRecords& records,
                                             const ProcessHistory& history);

}  // namespace squall::scenarios
