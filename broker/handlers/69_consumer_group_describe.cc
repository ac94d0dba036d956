// ConsumerGroupDescribe: groups of the consumer protocol: epochs, what members have, and what they are to have.
#include "broker/handlers/ask_coordinator.h"
#include "broker/handlers/authorized_operations.h"
#include "protocol/messages/consumer_group_describe.h"

namespace squall::broker {
namespace consumer_group_describe_api {
namespace {

Disposition handle(RequestContext& context, GroupService& groups) {
  protocol::ConsumerGroupDescribeRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  protocol::ConsumerGroupDescribeResponse response;
  if (has_consumer_protocol(groups)) {
    ask_for_each<DescribeConsumerGroup>(context, groups, request.group_ids, response.groups);
    for (auto& group : response.groups) {
      if (request.include_authorized_operations && group.error_code == 0) group.authorized_operations = authorized::on_group;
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
