// OffsetFetch: what groups have committed; from version 8 on of several groups, each with its own coordinator.
#include "broker/groups/core/copied_offsets.h"
#include "broker/handlers/ask_coordinator.h"
#include "core/base/reached.h"
#include "core/protocol/messages/offset_fetch.h"
#include "raft/metadata/mirror_end.h"

namespace squall::broker {
namespace offset_fetch_api {
namespace {

using protocol::ErrorCode;
using protocol::OffsetFetchRequest;
using protocol::OffsetFetchResponse;
using GroupResponse = OffsetFetchResponse::OffsetFetchResponseGroup;

constexpr std::int16_t first_with_groups = 8;
constexpr std::int16_t first_with_topic_ids = 10;

FetchGroupOffsets only_group(const OffsetFetchRequest& request) {
  FetchGroupOffsets group;
  group.group_id = request.group_id;
  group.require_stable = request.require_stable;
  if (!request.topics) {
    group.topics = std::nullopt;
    return group;
  }
  for (const auto& topic : *request.topics) {
    auto& wanted = group.topics->emplace_back();
    wanted.name = topic.name;
    wanted.partition_indexes = topic.partition_indexes;
  }
  return group;
}

// The coordinator knows topics by name. Ids that are not known are answered here.
void name_topics(const MetadataImage& image, FetchGroupOffsets& group, GroupResponse& response) {
  if (!group.topics) return;
  std::erase_if(*group.topics, [&](auto& topic) {
    if (const MetadataImage::Topic known = image.find(topic.topic_id)) {
      topic.name = known->name;
      return false;
    }
    auto& answers = response.topics.emplace_back();
    answers.topic_id = topic.topic_id;
    for (const std::int32_t index : topic.partition_indexes) {
      auto& answer = answers.partitions.emplace_back();
      answer.partition_index = index;
      answer.committed_offset = -1;
      answer.error_code = wire(ErrorCode::unknown_topic_id);
    }
    return true;
  });
}

void reject_undescribable_topics(const RequestContext& context, FetchGroupOffsets& group, GroupResponse& response) {
  if (!group.topics) return;
  std::erase_if(*group.topics, [&](const auto& topic) {
    if (may(context, AclOperation::describe, AclResource::topic, topic.name)) return false;
    auto& answers = response.topics.emplace_back();
    answers.name = topic.name;
    answers.topic_id = topic.topic_id;
    for (const std::int32_t index : topic.partition_indexes) {
      auto& answer = answers.partitions.emplace_back();
      answer.partition_index = index;
      answer.committed_offset = -1;
      answer.error_code = wire(ErrorCode::topic_authorization_failed);
    }
    return true;
  });
}

void limit_copied_offsets(const MetadataImage& image, GroupResponse& response) {
  for (auto& topic : response.topics) {
    std::optional<std::map<std::int32_t, raft::MirrorEnd>> ends;
    for (auto& partition : topic.partitions) {
      if (partition.committed_leader_epoch != copied_offset_epoch) continue;
      partition.committed_leader_epoch = -1;
      if (!ends) ends = raft::mirror_ends(image.config_of(raft::ConfigResource::topic, topic.name));
      const Offset end = (*ends)[partition.partition_index].offset;
      if (end == no_offset || partition.committed_offset <= end.value()) continue;
      reached<"link: a copied group offset is beyond the end of a stopped mirror">();
      partition.committed_offset = end.value();
    }
  }
}

GroupResponse fetch(RequestContext& context, GroupService& groups, FetchGroupOffsets group) {
  const auto image = groups.image();
  const bool by_id = context.version >= first_with_topic_ids;
  GroupResponse response;
  response.group_id = group.group_id;
  if (!may_access(context, group.group_id)) {
    response.error_code = wire(ErrorCode::group_authorization_failed);
    return response;
  }
  if (by_id) name_topics(*image, group, response);
  reject_undescribable_topics(context, group, response);
  auto answer = ask_permitted(context, groups, group);
  if (!answer) {
    response.topics.clear();
    response.error_code = wire(answer.error());
    return response;
  }
  limit_copied_offsets(*groups.image(), *answer);
  response.error_code = answer->error_code;  // of a member that is out, or states an old epoch
  for (auto& topic : answer->topics) {
    if (!group.topics && !may(context, AclOperation::describe, AclResource::topic, topic.name, Audit::none)) continue;
    if (by_id && topic.topic_id.is_zero()) {
      const MetadataImage::Topic known = image->find(topic.name);
      if (known == nullptr) continue;  // it is about to be forgotten
      topic.topic_id = known->id;
    }
    response.topics.push_back(std::move(topic));
  }
  return response;
}

void answer_only_group(const OffsetFetchRequest& request, GroupResponse group, std::int16_t version,
                       OffsetFetchResponse& response) {
  constexpr std::int16_t first_with_error = 2;
  if (version >= first_with_error) response.error_code = group.error_code;
  for (auto& topic : group.topics) {
    auto& answers = response.topics.emplace_back();
    answers.name = std::move(topic.name);
    for (auto& one : topic.partitions) {
      answers.partitions.push_back({.partition_index = one.partition_index,
                                    .committed_offset = one.committed_offset,
                                    .committed_leader_epoch = one.committed_leader_epoch,
                                    .metadata = std::move(one.metadata),
                                    .error_code = one.error_code});
    }
  }
  if (group.error_code == 0 || version >= first_with_error || !request.topics) return;
  for (const auto& topic : *request.topics) {
    auto& answers = response.topics.emplace_back();
    answers.name = topic.name;
    for (const std::int32_t index : topic.partition_indexes) {
      answers.partitions.push_back({.partition_index = index, .committed_offset = -1, .error_code = group.error_code});
    }
  }
}

// Told so, librdkafka never fetches from the partitions, and a consumer of Java before 3.9 throws (KAFKA-17279). Who is told
// nothing looks for the coordinator, and asks again.
bool must_not_be_told(const GroupResponse& group) { return group.error_code == wire(ErrorCode::coordinator_not_available); }

Disposition handle(RequestContext& context, GroupService& groups) {
  OffsetFetchRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  OffsetFetchResponse response;
  if (context.version < first_with_groups) {
    GroupResponse group = fetch(context, groups, only_group(request));
    if (must_not_be_told(group)) return Disposition::unanswered;
    answer_only_group(request, std::move(group), context.version, response);
    context.metrics.error(response.error_code);
  }
  for (auto& group : request.groups) {
    response.groups.push_back(fetch(context, groups, {std::move(group), request.require_stable}));
    if (must_not_be_told(response.groups.back())) return Disposition::unanswered;
    context.metrics.error(response.groups.back().error_code);
  }
  return context.answer(response);
}

}  // namespace
}  // namespace offset_fetch_api

ApiHandler offset_fetch_handler(GroupService& groups) {
  return {.key = 9,
          .min = 1,
          .max = 10,
          .advertised_min = 1,
          .access = Access::per_resource(AclOperation::describe, AclResource::group),
          .handle = bind_handler(&offset_fetch_api::handle, groups)};
}

}  // namespace squall::broker
