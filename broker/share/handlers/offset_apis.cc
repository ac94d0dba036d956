// DescribeShareGroupOffsets, AlterShareGroupOffsets and DeleteShareGroupOffsets.
#include <algorithm>

#include "broker/share/handlers/share_handlers.h"
#include "core/protocol/internal_topics.h"
#include "core/protocol/messages/alter_share_group_offsets.h"
#include "core/protocol/messages/delete_share_group_offsets.h"
#include "core/protocol/messages/describe_share_group_offsets.h"
#include "core/protocol/messages/list_offsets.h"
#include "core/runtime/deadline.h"

namespace squall::broker::share {
namespace {

using protocol::AlterShareGroupOffsetsRequest;
using protocol::DeleteShareGroupOffsetsRequest;
using protocol::DescribeShareGroupOffsetsRequest;
using protocol::ErrorCode;
using DescribedOffsets = protocol::DescribeShareGroupOffsetsResponse::DescribeShareGroupOffsetsResponseGroup;
using DescribedOffset = protocol::DescribeShareGroupOffsetsResponse::DescribeShareGroupOffsetsResponsePartition;

// A partition whose lag is its high watermark, less `finished`.
struct PendingLag {
  std::string_view topic;
  DescribedOffset* described = nullptr;
  std::int64_t finished = 0;
};

void finish_lag(const PendingLag& one, ErrorCode error, std::int64_t end) {
  one.described->error_code = wire(error);
  if (error == ErrorCode::none) one.described->lag = std::max<std::int64_t>(0, end - one.finished);
}

void look_up_lags(ShareParts& parts, NodeId leader, const std::vector<PendingLag>& pending) {
  ShareNode& node = parts.node;
  protocol::ListOffsetsRequest request;
  request.replica_id = -1;
  std::map<std::pair<std::string_view, std::int32_t>, std::vector<const PendingLag*>> asked;
  for (const PendingLag& one : pending) {
    const std::int32_t index = one.described->partition_index;
    if (leader == node.config.node_id) {
      const FoundPartition found = find_partition(node.fetch.partitions, TopicNaming::by_name, one.topic, {}, index);
      finish_lag(one, found.error, found.partition == nullptr ? 0 : found.partition->high_watermark().value());
      continue;
    }
    finish_lag(one, ErrorCode::leader_not_available, 0);
    std::vector<const PendingLag*>& same = asked[{one.topic, index}];
    same.push_back(&one);
    if (same.size() > 1) continue;
    if (request.topics.empty() || request.topics.back().name != one.topic) request.topics.emplace_back().name = one.topic;
    auto& wanted = request.topics.back().partitions.emplace_back();
    wanted.partition_index = index;
    wanted.timestamp = -1;
  }
  if (asked.empty() || leader == no_node) return;
  const auto response = parts.offset_lookups.call(leader, request, runtime::deadline_in(node.world, std::chrono::seconds{5}));
  if (!response) return;
  for (const auto& topic : response->topics) {
    for (const auto& answer : topic.partitions) {
      for (const PendingLag* one : asked[{topic.name, answer.partition_index}])
        finish_lag(*one, protocol::error_from_wire(answer.error_code), answer.offset);
    }
  }
}

// Fills in the partitions that have a topic id and no error yet.
void describe_start_offsets(ShareParts& parts, DescribedOffsets& group) {
  using Summary = protocol::ReadShareGroupStateSummaryRequest;
  StateClient::Operations<Summary> operations;
  std::vector<std::pair<PendingLag, std::size_t>> listed;  // with the index of its operation
  std::map<GroupPartition, std::size_t> asked;
  const ImageRef image = parts.node.control.image();
  const bool has_states = image->find(protocol::share_state_topic_name) != nullptr;
  for (auto& topic : group.topics) {
    for (DescribedOffset& partition : topic.partitions) {
      partition.start_offset = no_start;
      const MetadataImage::Topic known = topic.topic_id.is_zero() ? nullptr : image->find(topic.topic_id);
      if (!has_states || known == nullptr || known->partition(partition.partition_index) == nullptr) continue;
      const auto [entry, is_new] = asked.try_emplace({topic.topic_id, partition.partition_index}, operations.size());
      if (is_new) operations.push_back({topic.topic_id, {partition.partition_index, 0}});
      listed.push_back({{topic.topic_name, &partition}, entry->second});
    }
  }
  const auto summaries = parts.states.call<Summary>(group.group_id, operations);
  std::map<NodeId, std::vector<PendingLag>> by_leader;
  for (auto& [lag, at] : listed) {
    DescribedOffset& described = *lag.described;
    const ErrorCode error = protocol::error_from_wire(summaries[at].error_code);
    if (error == ErrorCode::unknown_topic_or_partition || error == ErrorCode::invalid_request) continue;
    // Kafka reports no start offset and no error here, as if the group had never read the partition.
    if (error != ErrorCode::none) described.error_code = wire(ErrorCode::coordinator_not_available);
    if (error != ErrorCode::none) continue;
    described.start_offset = summaries[at].start_offset;
    described.leader_epoch = summaries[at].leader_epoch;
    if (described.start_offset < 0 || summaries[at].delivery_complete_count < 0) continue;
    lag.finished = described.start_offset + summaries[at].delivery_complete_count;
    by_leader[parts.node.leader_of(lag.topic, described.partition_index)].push_back(lag);
  }
  for (const auto& [leader, pending] : by_leader) look_up_lags(parts, leader, pending);
}

DescribedOffsets undescribed_offsets(const std::string& id, const Rejection& why) {
  DescribedOffsets group;
  group.group_id = id;
  group.error_code = wire(why.error);
  if (!why.message.empty()) group.error_message = why.message;
  return group;
}

DescribedOffsets describe_group_offsets(RequestContext& context, ShareParts& parts,
                                        const DescribeShareGroupOffsetsRequest::DescribeShareGroupOffsetsRequestGroup& wanted) {
  if (!may_access(context, wanted.group_id))
    return undescribed_offsets(wanted.group_id, {ErrorCode::group_authorization_failed});
  if (wanted.group_id.empty()) return undescribed_offsets(wanted.group_id, {ErrorCode::invalid_group_id});
  const ImageRef image = parts.node.control.image();
  DescribedOffsets group = undescribed_offsets(wanted.group_id, {});
  if (wanted.topics) {
    for (const auto& asked : *wanted.topics) {
      const bool is_permitted = may(context, AclOperation::describe, AclResource::topic, asked.topic_name);
      const MetadataImage::Topic known = is_permitted ? image->find(asked.topic_name) : nullptr;
      auto& topic = group.topics.emplace_back();
      topic.topic_name = asked.topic_name;
      if (known != nullptr) topic.topic_id = known->id;
      for (const std::int32_t index : asked.partitions) {
        topic.partitions.emplace_back().partition_index = index;
        if (!is_permitted) topic.partitions.back().error_code = wire(ErrorCode::topic_authorization_failed);
      }
    }
  } else {
    const auto partitions = parts.membership.initialized_partitions(wanted.group_id);
    if (!partitions) return undescribed_offsets(wanted.group_id, partitions.error());
    for (const GroupPartition& one : *partitions) {
      const MetadataImage::Topic known = image->find(one.topic);
      if (known == nullptr || !may(context, AclOperation::describe, AclResource::topic, known->name, Audit::none)) continue;
      if (group.topics.empty() || group.topics.back().topic_id != one.topic)
        group.topics.push_back({known->name, one.topic, {}});
      group.topics.back().partitions.emplace_back().partition_index = one.index;
    }
  }
  describe_start_offsets(parts, group);
  return group;
}

protocol::DescribeShareGroupOffsetsResponse serve_describe_offsets(RequestContext& context, ShareParts& parts,
                                                                   const DescribeShareGroupOffsetsRequest& request) {
  context.slot.park(context.frame.size());
  protocol::DescribeShareGroupOffsetsResponse response;
  for (const auto& wanted : request.groups) {
    response.groups.push_back(describe_group_offsets(context, parts, wanted));
    context.metrics.error(response.groups.back().error_code);
    context.world.yield();
  }
  return response;
}

protocol::DescribeShareGroupOffsetsResponse reject_describe_offsets(const DescribeShareGroupOffsetsRequest& request,
                                                                    const Rejection& why) {
  protocol::DescribeShareGroupOffsetsResponse response;
  for (const auto& wanted : request.groups) response.groups.push_back(undescribed_offsets(wanted.group_id, why));
  return response;
}

std::optional<Rejection> check_changed_group(const RequestContext& context, const std::string& id) {
  if (!may_access(context, id)) return Rejection{ErrorCode::group_authorization_failed};
  if (id.empty() || id.size() > INT16_MAX) return Rejection{ErrorCode::invalid_group_id};
  return std::nullopt;
}

std::expected<MetadataImage::Topic, ErrorCode> find_readable_topic(const RequestContext& context, const ShareParts& parts,
                                                                   const std::string& name) {
  if (!may(context, AclOperation::read, AclResource::topic, name))
    return std::unexpected(ErrorCode::topic_authorization_failed);
  MetadataImage::Topic topic = parts.node.control.image()->find(name);
  if (topic == nullptr) return std::unexpected(ErrorCode::unknown_topic_or_partition);
  return topic;
}

protocol::AlterShareGroupOffsetsResponse serve_alter_offsets(RequestContext& context, ShareParts& parts,
                                                             const AlterShareGroupOffsetsRequest& request) {
  if (const auto rejection = check_changed_group(context, request.group_id)) return reject_whole(request, *rejection);
  protocol::AlterShareGroupOffsetsResponse response;
  std::map<GroupPartition, std::int64_t> starts;
  for (const auto& asked : request.topics) {
    const auto known = find_readable_topic(context, parts, asked.topic_name);
    response.responses.push_back({asked.topic_name, known ? (*known)->id : Uuid{}, {}});
    for (const auto& partition : asked.partitions) {
      ErrorCode error = known ? ErrorCode::none : known.error();
      if (known && (*known)->partition(partition.partition_index) == nullptr) error = ErrorCode::unknown_topic_or_partition;
      if (error == ErrorCode::none)
        starts[{(*known)->id, partition.partition_index}] = std::max(partition.start_offset, no_start);
      response.responses.back().partitions.push_back({partition.partition_index, wire(error), std::nullopt});
    }
  }
  context.slot.park(context.frame.size());
  const auto errors = parts.membership.reset(request.group_id, starts);
  if (!errors) return reject_whole(request, errors.error());
  for (auto& topic : response.responses) {
    for (auto& partition : topic.partitions) {
      if (const auto found = errors->find({topic.topic_id, partition.partition_index}); found != errors->end())
        partition.error_code = wire(found->second);
    }
  }
  return response;
}

protocol::DeleteShareGroupOffsetsResponse serve_delete_offsets(RequestContext& context, ShareParts& parts,
                                                               const DeleteShareGroupOffsetsRequest& request) {
  if (const auto rejection = check_changed_group(context, request.group_id)) return reject_whole(request, *rejection);
  protocol::DeleteShareGroupOffsetsResponse response;
  std::set<Uuid> topics;
  for (const auto& asked : request.topics) {
    const auto known = find_readable_topic(context, parts, asked.topic_name);
    response.responses.push_back(
        {asked.topic_name, known ? (*known)->id : Uuid{}, wire(known ? ErrorCode::none : known.error()), std::nullopt});
    if (known) topics.insert((*known)->id);
  }
  context.slot.park(context.frame.size());
  const auto errors = parts.membership.forget_topics(request.group_id, topics);
  if (!errors) return reject_whole(request, errors.error());
  for (auto& topic : response.responses) {
    if (topic.error_code != 0) continue;
    const auto found = errors->find(topic.topic_id);
    topic.error_code = wire(found == errors->end() ? ErrorCode::unknown_topic_or_partition : found->second);
    if (found != errors->end()) continue;
    topic.topic_id = {};
    topic.error_message = "The group has no offsets for this topic.";
  }
  return response;
}

}  // namespace

void add_offset_apis(ApiTable& table, ShareParts& parts) {
  const auto on_group = [](AclOperation operation) { return Access::per_resource(operation, AclResource::group); };
  add_share_api<DescribeShareGroupOffsetsRequest>(
      table, parts, {on_group(AclOperation::describe), serve_describe_offsets, reject_describe_offsets});
  add_share_api<AlterShareGroupOffsetsRequest>(table, parts, {on_group(AclOperation::read), serve_alter_offsets, reject_whole});
  add_share_api<DeleteShareGroupOffsetsRequest>(table, parts,
                                                {on_group(AclOperation::remove), serve_delete_offsets, reject_whole});
}

}  // namespace squall::broker::share
