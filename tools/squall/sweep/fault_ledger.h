// What the faults of a sweep did, by kind: one that never changes anything tests nothing, and nobody would notice.
#pragma once

#include <vector>

#include "reports/database/database.h"
#include "reports/sweep/sweep_report.h"
#include "tools/squall/sweep/sweep_jobs.h"

namespace squall::tools {

[[nodiscard]] reports::FaultLedger ledger_of(reports::Database& results, const std::vector<SweepScenario>& scenarios);

}  // namespace squall::tools
