// DeleteGroups: those without members, with all that they have committed.
#include <set>

#include "broker/handlers/ask_coordinator.h"
#include "core/protocol/messages/delete_groups.h"

namespace squall::broker {
namespace delete_groups_api {
namespace {

Disposition handle(RequestContext& context, GroupService& groups) {
  protocol::DeleteGroupsRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  protocol::DeleteGroupsResponse response;
  std::set<std::string> seen;
  std::erase_if(request.groups_names, [&](const std::string& group) { return !seen.insert(group).second; });
  ask_for_each<DeleteGroup>(context, groups, request.groups_names, response.results);
  return context.answer(response);
}

}  // namespace
}  // namespace delete_groups_api

ApiHandler delete_groups_handler(GroupService& groups) {
  return {.key = 42,
          .min = 0,
          .max = 3,
          .advertised_min = 0,
          .access = Access::per_resource(AclOperation::remove, AclResource::group),
          .handle = bind_handler(&delete_groups_api::handle, groups)};
}

}  // namespace squall::broker
