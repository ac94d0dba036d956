#include "tools/squall/sweep/fault_ledger.h"

#include <algorithm>
#include <set>
#include <utility>

#include "harness/scenario/language/vocabulary.h"

namespace squall::tools {

reports::FaultLedger ledger_of(reports::Database& results, const std::vector<SweepScenario>& scenarios) {
  reports::FaultLedger ledger;
  for (reports::StruckRow& row : results.struck()) {
    ledger.struck.push_back({std::move(row.fault), std::move(row.what), row.injected, row.changed, row.effects});
  }
  std::set<scenarios::FaultKind> asked;
  for (const SweepScenario& one : scenarios) {
    for (const scenarios::FaultSpec& fault : one.scenario.faults) asked.insert(fault.kind);
    if (!one.scenario.swarm) continue;
    for (const scenarios::FaultKind kind : one.scenario.swarm->kinds) asked.insert(kind);
  }
  ledger.kinds = asked.size();
  for (const scenarios::FaultKind kind : asked) {
    // A region loss is counted as the power cuts that it consists of.
    const bool is_region = kind == scenarios::FaultKind::lose_region;
    const std::string_view name = scenarios::fault_info(is_region ? scenarios::FaultKind::power_cut : kind).name;
    const auto changed = [&](const scenarios::StruckKind& row) { return row.fault == name && row.changed > 0; };
    if (std::ranges::none_of(ledger.struck, changed)) ledger.never.emplace_back(name);
  }
  return ledger;
}

}  // namespace squall::tools
