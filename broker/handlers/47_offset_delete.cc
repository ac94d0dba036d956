// OffsetDelete: offsets of topics that the group does not use any more.
#include "broker/handlers/ask_coordinator.h"
#include "broker/handlers/unknown_partitions.h"
#include "core/protocol/messages/offset_delete.h"

namespace squall::broker {
namespace offset_delete_api {
namespace {

Disposition handle(RequestContext& context, GroupService& groups) {
  protocol::OffsetDeleteRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  protocol::OffsetDeleteResponse response;
  if (!may_access(context, request.group_id)) {
    response.error_code = wire(protocol::ErrorCode::group_authorization_failed);
    context.metrics.error(response.error_code);
    return context.answer(response);
  }
  reject_unreadable_topics(context, request, response);
  reject_unknown_partitions(*groups.image(), request, response);
  auto deleted = ask_permitted(context, groups, request);
  response.error_code = deleted ? deleted->error_code : wire(deleted.error());
  if (response.error_code == 0) {
    merge_topic_results(std::move(deleted->topics), response);
  } else {
    response.topics.clear();
  }
  context.metrics.error(response.error_code);
  return context.answer(response);
}

}  // namespace
}  // namespace offset_delete_api

ApiHandler offset_delete_handler(GroupService& groups) {
  return {.key = 47,
          .min = 0,
          .max = 0,
          .advertised_min = 0,
          .access = Access::per_resource(AclOperation::remove, AclResource::group),
          .handle = bind_handler(&offset_delete_api::handle, groups)};
}

}  // namespace squall::broker
