// Findings and the waiver ledger, as JSON and as text.
#pragma once

#include <string>

#include "core/base/json.h"
#include "sim/verdict/impact/impact.h"

namespace squall::scenarios {

[[nodiscard]] Json finding_json(const Finding& finding);
[[nodiscard]] Json waiver_json(const Waiver& waiver);
// The rule's counts, and the scope, time and cause of its first waiver, or of all that the result has.
[[nodiscard]] std::string waiver_records_text(const Waiver& waiver, bool all);

}  // namespace squall::scenarios
