// ConsumerGroupHeartbeat: all that a member of the consumer protocol says (KIP-848).
#include "broker/handlers/ask_coordinator.h"
#include "protocol/messages/consumer_group_heartbeat.h"

namespace squall::broker {
namespace consumer_group_heartbeat_api {
namespace {

using protocol::ConsumerGroupHeartbeatRequest;

Disposition handle(RequestContext& context, GroupService& groups) {
  if (has_consumer_protocol(groups)) return answer_by_coordinator<ConsumerGroupHeartbeatRequest>(context, groups);
  ConsumerGroupHeartbeatRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  protocol::ConsumerGroupHeartbeatResponse response;
  response.error_code = wire(protocol::ErrorCode::unsupported_version);
  context.metrics.error(response.error_code);
  return context.answer(response);
}

}  // namespace
}  // namespace consumer_group_heartbeat_api

ApiHandler consumer_group_heartbeat_handler(GroupService& groups) {
  return {.key = 68,
          .min = 0,
          .max = 1,
          .advertised_min = 0,
          .access = Access::per_resource(AclOperation::read, AclResource::group),
          .handle = bind_handler(&consumer_group_heartbeat_api::handle, groups)};
}

}  // namespace squall::broker
