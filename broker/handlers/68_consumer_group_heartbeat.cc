// ConsumerGroupHeartbeat: all that a member of the consumer protocol says (KIP-848).
#include <algorithm>

#include "broker/handlers/ask_coordinator.h"
#include "core/protocol/messages/consumer_group_heartbeat.h"

namespace squall::broker {
namespace consumer_group_heartbeat_api {
namespace {

using protocol::ConsumerGroupHeartbeatRequest;
using protocol::ErrorCode;

ErrorCode admit(const RequestContext& context, const GroupService& groups, const ConsumerGroupHeartbeatRequest& request) {
  if (!has_consumer_protocol(groups)) return ErrorCode::unsupported_version;
  if (!may_access(context, request.group_id)) return ErrorCode::group_authorization_failed;
  if (!request.subscribed_topic_names) return ErrorCode::none;
  const bool describes_all = std::ranges::all_of(*request.subscribed_topic_names, [&](const std::string& topic) {
    return may(context, AclOperation::describe, AclResource::topic, topic);
  });
  return describes_all ? ErrorCode::none : ErrorCode::topic_authorization_failed;
}

Disposition handle(RequestContext& context, GroupService& groups) {
  ConsumerGroupHeartbeatRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  protocol::ConsumerGroupHeartbeatResponse response;
  if (const ErrorCode error = admit(context, groups, request); error != ErrorCode::none) {
    response.error_code = wire(error);
  } else if (auto answer = ask_permitted(context, groups, request)) {
    response = std::move(*answer);
  } else {
    response.error_code = wire(answer.error());
  }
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
