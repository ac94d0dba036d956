// DescribeGroups: members, and what each was given.
#include "broker/handlers/ask_coordinator.h"
#include "core/protocol/messages/describe_groups.h"

namespace squall::broker {
namespace describe_groups_api {
namespace {

Disposition handle(RequestContext& context, GroupService& groups) {
  protocol::DescribeGroupsRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  protocol::DescribeGroupsResponse response;
  ask_for_each<DescribeGroup>(context, groups, request.groups, response.groups);
  for (auto& group : response.groups) {
    if (request.include_authorized_operations && group.error_code == 0) {
      group.authorized_operations = authorized_operations(context, AclResource::group, group.group_id);
    }
  }
  return context.answer(response);
}

}  // namespace
}  // namespace describe_groups_api

ApiHandler describe_groups_handler(GroupService& groups) {
  return {.key = 15,
          .min = 0,
          .max = 6,
          .advertised_min = 0,
          .access = Access::per_resource(AclOperation::describe, AclResource::group),
          .handle = bind_handler(&describe_groups_api::handle, groups)};
}

}  // namespace squall::broker
