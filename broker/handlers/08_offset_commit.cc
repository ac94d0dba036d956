// OffsetCommit: how far a group has come. Topics that do not exist are refused here; the coordinator does not know them.
#include "broker/handlers/ask_coordinator.h"
#include "broker/handlers/unknown_partitions.h"
#include "core/protocol/messages/offset_commit.h"

namespace squall::broker {
namespace offset_commit_api {
namespace {

using protocol::ErrorCode;
using protocol::OffsetCommitRequest;
using protocol::OffsetCommitResponse;

constexpr std::int16_t first_with_topic_ids = 10;

void refuse(const OffsetCommitRequest::OffsetCommitRequestTopic& topic, ErrorCode error, OffsetCommitResponse& response) {
  auto& answers = response.topics.emplace_back();
  answers.name = topic.name;
  answers.topic_id = topic.topic_id;
  for (const auto& partition : topic.partitions) answers.partitions.push_back({partition.partition_index, wire(error)});
}

Disposition handle(RequestContext& context, GroupService& groups) {
  OffsetCommitRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  const bool by_id = context.version >= first_with_topic_ids;
  OffsetCommitResponse response;
  if (!may_access(context, request.group_id)) {
    for (const auto& topic : request.topics) refuse(topic, ErrorCode::group_authorization_failed, response);
    request.topics.clear();
  }
  if (!by_id) reject_unreadable_topics(context, request, response);
  const auto image = groups.image();
  std::erase_if(request.topics, [&](auto& topic) {
    const MetadataImage::Topic known = by_id ? image->find(topic.topic_id) : image->find(topic.name);
    if (known == nullptr) {
      refuse(topic, by_id ? ErrorCode::unknown_topic_id : ErrorCode::unknown_topic_or_partition, response);
      return true;
    }
    topic.name = known->name;
    return false;
  });
  if (by_id) reject_unreadable_topics(context, request, response);
  reject_unknown_partitions(*image, request, response);
  if (!request.topics.empty()) {
    auto answer = ask_permitted(context, groups, request);
    OffsetCommitResponse failed;
    if (!answer) {
      for (const auto& topic : request.topics) refuse(topic, answer.error(), failed);
    }
    merge_topic_results(std::move(answer ? answer->topics : failed.topics), response);
  }
  for (const auto& topic : response.topics) {
    for (const auto& partition : topic.partitions) context.metrics.error(partition.error_code);
  }
  return context.answer(response);
}

}  // namespace
}  // namespace offset_commit_api

ApiHandler offset_commit_handler(GroupService& groups) {
  return {.key = 8,
          .min = 2,
          .max = 10,
          .advertised_min = 2,
          .access = Access::per_resource(AclOperation::read, AclResource::group),
          .handle = bind_handler(&offset_commit_api::handle, groups)};
}

}  // namespace squall::broker
