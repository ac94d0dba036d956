// The error that the group protocols require for a well-formed request, given the group's state before the request.
#pragma once

#include <optional>

#include "sim/features/groups/nodes/classic_audit.h"
#include "sim/features/groups/nodes/logged_group.h"

namespace squall::scenarios {

// Empty for requests that the model does not cover. UNKNOWN_MEMBER_ID also stands for GROUP_ID_NOT_FOUND.
[[nodiscard]] std::optional<protocol::ErrorCode> expected_group_error(const broker::GroupStep::Request& request,
                                                                      const broker::GroupConfig& config,
                                                                      const ClassicModel& classic, const LoggedGroup& log);

}  // namespace squall::scenarios
