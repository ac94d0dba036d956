// SyncGroup: the leader hands in the assignment, and every member gets its part.
#include "broker/handlers/ask_coordinator.h"
#include "core/protocol/messages/sync_group.h"

namespace squall::broker {

ApiHandler sync_group_handler(GroupService& groups) {
  return {.key = 14,
          .min = 0,
          .max = 5,
          .advertised_min = 0,
          .access = Access::per_resource(AclOperation::read, AclResource::group),
          .handle = bind_handler(&answer_by_coordinator<protocol::SyncGroupRequest>, groups)};
}

}  // namespace squall::broker
