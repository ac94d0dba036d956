// ShareGroupHeartbeat and ShareGroupDescribe.
#include <algorithm>

#include "broker/share/handlers/share_handlers.h"

namespace squall::broker::share {
namespace {

using protocol::ErrorCode;
using protocol::ShareGroupDescribeRequest;
using protocol::ShareGroupHeartbeatRequest;

std::optional<Rejection> check_share_heartbeat(const RequestContext& context, const ShareGroupHeartbeatRequest& request) {
  const auto invalid = [](std::string message) { return Rejection{ErrorCode::invalid_request, std::move(message)}; };
  if (!may_access(context, request.group_id)) return Rejection{ErrorCode::group_authorization_failed};
  if (request.member_id.empty() || request.member_id.size() > MemberId::size_max)
    return invalid("The member id must have 1 to 36 bytes.");
  const std::vector<std::string> topics = request.subscribed_topic_names.value_or(std::vector<std::string>{});
  const auto describes = [&](const std::string& topic) {
    return may(context, AclOperation::describe, AclResource::topic, topic);
  };
  if (!std::ranges::all_of(topics, describes)) return Rejection{ErrorCode::topic_authorization_failed};
  if (trim(request.group_id).empty() || request.group_id.size() > INT16_MAX)
    return invalid("The group id must have 1 to 32767 bytes.");
  if (request.rack_id && trim(*request.rack_id).empty()) return invalid("The rack id must not be empty.");
  if (request.member_epoch == 0 && topics.empty()) return invalid("A member must subscribe to a topic when it joins.");
  if (request.member_epoch < -1) return invalid("The member epoch must be at least -1.");
  return std::nullopt;
}

protocol::ShareGroupHeartbeatResponse serve_share_heartbeat(RequestContext& context, ShareParts& parts,
                                                            const ShareGroupHeartbeatRequest& request) {
  if (const auto rejection = check_share_heartbeat(context, request)) return reject_whole(request, *rejection);
  context.slot.park(0);
  auto response = parts.membership.heartbeat(request, context.client_id, context.connection.peer_host);
  return response ? std::move(*response) : reject_whole(request, response.error());
}

protocol::ShareGroupDescribeResponse::DescribedGroup undescribed_group(const std::string& id, const Rejection& why) {
  protocol::ShareGroupDescribeResponse::DescribedGroup group;
  group.group_id = id;
  group.error_code = wire(why.error);
  if (!why.message.empty()) group.error_message = why.message;
  return group;
}

Membership::Result<protocol::ShareGroupDescribeResponse::DescribedGroup> describe_share_group(RequestContext& context,
                                                                                              ShareParts& parts,
                                                                                              const std::string& id) {
  if (!may_access(context, id)) return std::unexpected(Rejection{ErrorCode::group_authorization_failed});
  if (id.empty()) return std::unexpected(Rejection{ErrorCode::invalid_group_id});
  auto group = parts.membership.describe(id);
  if (!group) return group;
  for (const auto& member : group->members) {
    for (const auto& topic : member.assignment.topic_partitions) {
      if (may(context, AclOperation::describe, AclResource::topic, topic.topic_name)) continue;
      return std::unexpected(
          Rejection{ErrorCode::topic_authorization_failed, "The group is assigned a topic that the client may not describe."});
    }
  }
  group->group_id = id;
  return group;
}

protocol::ShareGroupDescribeResponse serve_share_describe(RequestContext& context, ShareParts& parts,
                                                          const ShareGroupDescribeRequest& request) {
  context.slot.park(0);
  protocol::ShareGroupDescribeResponse response;
  for (const std::string& id : request.group_ids) {
    auto group = describe_share_group(context, parts, id);
    if (group && request.include_authorized_operations)
      group->authorized_operations = authorized_operations(context, AclResource::group, id);
    response.groups.push_back(group ? std::move(*group) : undescribed_group(id, group.error()));
    context.metrics.error(response.groups.back().error_code);
  }
  return response;
}

protocol::ShareGroupDescribeResponse reject_share_describe(const ShareGroupDescribeRequest& request, const Rejection& why) {
  protocol::ShareGroupDescribeResponse response;
  for (const std::string& id : request.group_ids) response.groups.push_back(undescribed_group(id, why));
  return response;
}

}  // namespace

void add_group_apis(ApiTable& table, ShareParts& parts) {
  add_share_api<ShareGroupHeartbeatRequest>(
      table, parts, {Access::per_resource(AclOperation::read, AclResource::group), serve_share_heartbeat, reject_whole});
  add_share_api<ShareGroupDescribeRequest>(
      table, parts,
      {Access::per_resource(AclOperation::describe, AclResource::group), serve_share_describe, reject_share_describe});
}

}  // namespace squall::broker::share
