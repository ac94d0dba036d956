// OffsetDelete: offsets of topics that the group does not use any more.
#include "broker/handlers/ask_coordinator.h"
#include "protocol/messages/offset_delete.h"

namespace squall::broker {

ApiHandler offset_delete_handler(GroupService& groups) {
  return {.key = 47,
          .min = 0,
          .max = 0,
          .advertised_min = 0,
          .handle = bind_handler(&answer_by_coordinator<protocol::OffsetDeleteRequest>, groups)};
}

}  // namespace squall::broker
