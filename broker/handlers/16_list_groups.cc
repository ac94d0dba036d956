// ListGroups: those that this broker coordinates, filtered by state (KIP-518) and type (KIP-848).
#include <algorithm>

#include "broker/handlers/ask_coordinator.h"
#include "broker/handlers/long_response.h"
#include "core/protocol/messages/list_groups.h"

namespace squall::broker {
namespace list_groups_api {
namespace {

// Whatever the case of the letters.
bool same_word(std::string_view left, std::string_view right) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; };
  return std::ranges::equal(left, right, {}, lower, lower);
}

bool passes(const std::vector<std::string>& filter, std::string_view word) {
  return filter.empty() || std::ranges::any_of(filter, [&](const std::string& one) { return same_word(one, word); });
}

Disposition handle(RequestContext& context, GroupService& groups) {
  protocol::ListGroupsRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  protocol::ListGroupsResponse response;
  if (const auto all = groups.list()) {
    const bool sees_all = may_on_cluster(context, AclOperation::describe, Audit::none);
    runtime::Pacer pacer{context.world};
    response.groups.reserve(all->size());
    for (const ListedGroup& group : *all) {
      pacer.step();
      if (!sees_all && !may_access(context, group.id, Audit::none)) continue;
      if (!passes(request.states_filter, group.state) || !passes(request.types_filter, group.type)) continue;
      auto& listed = response.groups.emplace_back();
      listed.group_id = group.id;
      listed.protocol_type = group.protocol_type;
      listed.group_state = group.state;
      listed.group_type = group.type;
    }
  } else {
    response.error_code = wire(all.error());
  }
  context.metrics.error(response.error_code);
  return answer_long(context, response.groups.size(), response);
}

}  // namespace
}  // namespace list_groups_api

ApiHandler list_groups_handler(GroupService& groups) {
  return {.key = 16,
          .min = 0,
          .max = 5,
          .advertised_min = 0,
          .access = Access::per_resource(AclOperation::describe, AclResource::group),
          .handle = bind_handler(&list_groups_api::handle, groups)};
}

}  // namespace squall::broker
