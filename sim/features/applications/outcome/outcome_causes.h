// The likely cause of a broken promise, from the fetches, commits, exits and faults around one input.
#pragma once

#include <string>

#include "sim/features/applications/outcome/matched_records.h"
#include "sim/features/applications/outcome/process_history.h"

namespace squall::scenarios {

struct OutcomeCause {
  std::string cause;
  std::string fix;
};

[[nodiscard]] OutcomeCause explain_missing(const MatchedRecord& input, bool results_are_records, const ProcessHistory& history);
[[nodiscard]] OutcomeCause explain_repeated(const MatchedRecord& input, const ProcessHistory& history);
[[nodiscard]] OutcomeCause explain_reordered(const MatchedRecord& input, const ProcessHistory& history);

}  // namespace squall::scenarios
