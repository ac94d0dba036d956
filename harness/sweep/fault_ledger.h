// What the faults of a sweep did, by kind: one that never changes anything tests nothing, and nobody would notice.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "harness/faults/struck.h"
#include "harness/sweep/sweep_jobs.h"
#include "reports/database/database.h"

namespace squall::tools {

struct FaultLedger {
  std::vector<scenarios::StruckKind> struck;  // by all runs of this program that the database has
  std::size_t kinds = 0;                      // that the scenarios ask for
  std::vector<std::string> never;             // those of them that changed nothing in any run, or never struck
};

[[nodiscard]] FaultLedger ledger_of(reports::Database& results, const std::vector<SweepScenario>& scenarios);

}  // namespace squall::tools
