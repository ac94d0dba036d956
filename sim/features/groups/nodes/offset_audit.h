// Validates how a coordinator stores, returns and expires the committed offsets of one group (KIP-211, KIP-496).
#pragma once

#include "sim/features/groups/nodes/classic_audit.h"

namespace squall::scenarios {

// For every step. `classic` is the model after it.
void audit_offsets(const AuditStep& step, const ClassicModel& classic);
// For a step at which the retention check is due.
void audit_offset_expiry(const AuditStep& step, const ClassicModel& classic);

}  // namespace squall::scenarios
