// JoinGroup: answered when all members have joined, or the time for it is up.
#include "broker/handlers/ask_coordinator.h"
#include "core/protocol/messages/join_group.h"

namespace squall::broker {
namespace join_group_api {
namespace {

Disposition handle(RequestContext& context, GroupService& groups) {
  protocol::JoinGroupRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  protocol::JoinGroupResponse response;
  if (auto answer = ask_coordinator(context, groups, request)) {
    response = std::move(*answer);
  } else {
    response.error_code = wire(answer.error());
    response.member_id = request.member_id;
  }
  context.metrics.error(response.error_code);
  return context.answer(response);
}

}  // namespace
}  // namespace join_group_api

ApiHandler join_group_handler(GroupService& groups) {
  return {.key = 11,
          .min = 0,
          .max = 9,
          .advertised_min = 0,
          .access = Access::per_resource(AclOperation::read, AclResource::group),
          .handle = bind_handler(&join_group_api::handle, groups)};
}

}  // namespace squall::broker
