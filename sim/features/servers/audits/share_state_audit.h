// The check `share_state_pruned`.
#pragma once

#include "sim/engine/run_driver.h"
#include "sim/features/servers/audits/audit_scope.h"

namespace squall::scenarios {

// Call it at the end, while the servers run. It advances the run.
void check_share_state_pruned(const AuditScope& scope, RunDriver& driver);

}  // namespace squall::scenarios
