// Formats impact summaries (reports/sweep/impact_summary.h) as plain text. All stored text is escaped.
#pragma once

#include <string>

#include "reports/database/reader.h"

namespace squall::reports {

// The end of a verdict line, such as "; 12 acknowledged records lost in 2 runs (permitted loss)". Empty without loss.
[[nodiscard]] std::string loss_clause(JsonView summary);

// A line of totals, then the causes of loss, client errors, rebalances, waived checks and notes.
[[nodiscard]] std::string impact_lines(JsonView summary);

// Summaries side by side: every variant, and the ten scenarios with the most impact. Empty for one scenario without variants.
[[nodiscard]] std::string impact_table(JsonView scenarios);

// The first explanation of a run as indented lines. Empty if there is none.
[[nodiscard]] std::string explanation_lines(JsonView explanations);

}  // namespace squall::reports
