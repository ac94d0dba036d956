// Heartbeat: a member is there, and hears of rebalances.
#include "broker/handlers/ask_coordinator.h"
#include "core/protocol/messages/heartbeat.h"

namespace squall::broker {
namespace heartbeat_api {
namespace {

// While its group is loaded a member hears that all is well, as from Kafka: some clients (sarama) take any other answer for the
// end of their membership.
Disposition handle(RequestContext& context, GroupService& groups) {
  protocol::HeartbeatRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  protocol::HeartbeatResponse response;
  if (const auto answer = ask_coordinator(context, groups, request)) {
    response = *answer;
  } else if (answer.error() != protocol::ErrorCode::coordinator_load_in_progress) {
    response.error_code = wire(answer.error());
  }
  context.metrics.error(response.error_code);
  return context.answer(response);
}

}  // namespace
}  // namespace heartbeat_api

ApiHandler heartbeat_handler(GroupService& groups) {
  return {.key = 12,
          .min = 0,
          .max = 4,
          .advertised_min = 0,
          .access = Access::per_resource(AclOperation::read, AclResource::group),
          .handle = bind_handler(&heartbeat_api::handle, groups)};
}

}  // namespace squall::broker
