// The rules that the stored state of a KIP-848 group keeps after each batch of its coordinator.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "sim/features/groups/nodes/logged_group.h"
#include "sim/features/servers/audits/audit_scope.h"

namespace squall::scenarios {

// `epoch_before` is empty if the group is new, or if the batch has deleted it.
void check_stored_group(const AuditScope& scope, const std::string& id, const LoggedGroup& group,
                        std::optional<std::int32_t> epoch_before);

}  // namespace squall::scenarios
