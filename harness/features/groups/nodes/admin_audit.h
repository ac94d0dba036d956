// Validates the responses to requests that describe or delete a group, or delete its offsets (KIP-229, KIP-496).
#pragma once

#include "harness/features/groups/nodes/classic_audit.h"

namespace squall::scenarios {

// `classic` is the model after the step.
void audit_admin_request(const AuditStep& step, const ClassicModel& classic);

}  // namespace squall::scenarios
