// Validates how a coordinator stores, returns and expires the committed offsets of one group (KIP-211, KIP-496).
#pragma once

#include "sim/features/groups/nodes/audit_step.h"

namespace squall::scenarios {

// For every step.
void audit_offsets(const AuditStep& step);
// For a step at which the retention check is due. `has_pending_members` keeps an empty group from being deleted.
void audit_offset_expiry(const AuditStep& step, bool has_pending_members);

}  // namespace squall::scenarios
