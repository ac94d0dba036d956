// LeaveGroup: one member, or from version 3 on several (KIP-345).
#include "broker/handlers/ask_coordinator.h"
#include "core/protocol/messages/leave_group.h"

namespace squall::broker {
namespace leave_group_api {
namespace {

Disposition handle(RequestContext& context, GroupService& groups) {
  protocol::LeaveGroupRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  constexpr std::int16_t first_with_members = 3;
  const bool only_one = context.version < first_with_members;
  if (only_one) request.members.emplace_back().member_id = request.member_id;
  protocol::LeaveGroupResponse response;
  if (auto answer = ask_coordinator(context, groups, request)) {
    response = std::move(*answer);
  } else {
    response.error_code = wire(answer.error());
  }
  if (response.error_code == wire(protocol::ErrorCode::unknown_member_id)) {  // the group does not exist
    const std::int16_t unknown = std::exchange(response.error_code, std::int16_t{0});
    for (const auto& member : request.members)
      response.members.push_back({member.member_id, member.group_instance_id, unknown});
  }
  if (only_one) {
    if (response.error_code == 0 && !response.members.empty()) response.error_code = response.members.front().error_code;
    response.members.clear();
  }
  context.metrics.error(response.error_code);
  return context.answer(response);
}

}  // namespace
}  // namespace leave_group_api

ApiHandler leave_group_handler(GroupService& groups) {
  return {.key = 13,
          .min = 0,
          .max = 5,
          .advertised_min = 0,
          .access = Access::per_resource(AclOperation::read, AclResource::group),
          .handle = bind_handler(&leave_group_api::handle, groups)};
}

}  // namespace squall::broker
