// ConsumerGroupDescribe: groups of the consumer protocol: epochs, what members have, and what they are to have.
#include <algorithm>
#include <set>

#include "broker/handlers/ask_coordinator.h"
#include "core/protocol/messages/consumer_group_describe.h"

namespace squall::broker {
namespace consumer_group_describe_api {
namespace {

using Group = protocol::ConsumerGroupDescribeResponse::DescribedGroup;

void hide_if_topics_are_denied(const RequestContext& context, Group& group) {
  std::set<std::string_view> topics;
  for (const auto& member : group.members) {
    for (const auto& assigned : member.assignment.topic_partitions) topics.insert(assigned.topic_name);
    for (const auto& assigned : member.target_assignment.topic_partitions) topics.insert(assigned.topic_name);
  }
  const auto describes = [&](std::string_view topic) {
    return may(context, AclOperation::describe, AclResource::topic, topic);
  };
  if (std::ranges::all_of(topics, describes)) return;
  Group hidden;
  hidden.group_id = group.group_id;
  hidden.error_code = wire(protocol::ErrorCode::topic_authorization_failed);
  hidden.error_message = "The group is assigned a topic that the client may not describe.";
  context.metrics.error(hidden.error_code);
  group = std::move(hidden);
}

Disposition handle(RequestContext& context, GroupService& groups) {
  protocol::ConsumerGroupDescribeRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  protocol::ConsumerGroupDescribeResponse response;
  if (has_consumer_protocol(groups)) {
    ask_for_each<DescribeConsumerGroup>(context, groups, request.group_ids, response.groups);
    for (auto& group : response.groups) {
      if (has_authorizer(context)) hide_if_topics_are_denied(context, group);
      if (request.include_authorized_operations && group.error_code == 0) {
        group.authorized_operations = authorized_operations(context, AclResource::group, group.group_id);
      }
    }
    return context.answer(response);
  }
  for (const std::string& group : request.group_ids) {
    auto& refused = response.groups.emplace_back();
    refused.group_id = group;
    refused.error_code = wire(protocol::ErrorCode::unsupported_version);
    context.metrics.error(refused.error_code);
  }
  return context.answer(response);
}

}  // namespace
}  // namespace consumer_group_describe_api

ApiHandler consumer_group_describe_handler(GroupService& groups) {
  return {.key = 69,
          .min = 0,
          .max = 1,
          .advertised_min = 0,
          .access = Access::per_resource(AclOperation::describe, AclResource::group),
          .handle = bind_handler(&consumer_group_describe_api::handle, groups)};
}

}  // namespace squall::broker
