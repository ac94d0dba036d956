// Groups as administrators see them: listed, described, deleted.
#include "broker/groups/core/group_coordinator.h"
#include "core/base/assert.h"

namespace squall::broker {

using protocol::ErrorCode;

ListedGroup GroupCoordinator::Group::listed() const {
  if (reserved) return {id, std::string{reserved->type()}, reserved->has_members() ? "Stable" : "Empty", reserved->type()};
  if (consumer) return {id, "consumer", consumer->state(), "consumer"};
  return {id, classic.protocol_type.value_or(""), to_string(classic.state), "classic"};
}

std::vector<ListedGroup> GroupCoordinator::list() const {
  std::vector<ListedGroup> listed;
  listed.reserve(size());
  for (const auto& [id, group] : groups_) listed.push_back(group.listed());
  return listed;
}

GroupEffects GroupCoordinator::step(const GroupCall& call, const DescribeGroup& request) {
  protocol::DescribeGroupsResponse::DescribedGroup response;
  response.group_id = request.group_id;
  const Group* const group = find(request.group_id);
  if (group == nullptr || group->consumer || group->reserved) {
    constexpr std::int16_t first_that_tells = 6;
    response.group_state = "Dead";
    if (call.version >= first_that_tells) {
      response.error_code = to_wire(ErrorCode::group_id_not_found);
      response.error_message = "Group " + request.group_id + (group == nullptr ? " not found." : " is not a classic group.");
    }
    reply(call.request, position_, std::move(response));
    return take();
  }
  const ClassicGroup& classic = group->classic;
  const bool stable = classic.state == ClassicState::stable;
  response.group_state = to_string(classic.state);
  response.protocol_type = classic.protocol_type.value_or("");
  if (stable) response.protocol_data = classic.protocol.value_or("");
  for (const auto& [id, member] : classic.members) {
    auto& described = response.members.emplace_back();
    described.member_id = id;
    described.group_instance_id = member.instance_id;
    described.client_id = member.client_id;
    described.client_host = member.client_host;
    if (!stable) continue;
    if (const ByteBuffer* const metadata = member.metadata(response.protocol_data)) described.member_metadata = *metadata;
    described.member_assignment = member.assignment;
  }
  reply(call.request, group->written, std::move(response));
  return take();
}

GroupEffects GroupCoordinator::step(const GroupCall& call, const DescribeConsumerGroup& request) {
  using Described = protocol::ConsumerGroupDescribeResponse;
  Described::DescribedGroup response;
  response.group_id = request.group_id;
  const Group* const group = find(request.group_id);
  if (group == nullptr || !group->consumer) {
    response.error_code = to_wire(ErrorCode::group_id_not_found);
    response.error_message = "Group " + request.group_id + (group == nullptr ? " not found." : " is not a consumer group.");
    reply(call.request, position_, std::move(response));
    return take();
  }
  const ConsumerGroup& consumer = *group->consumer;
  const auto name = [&](const PartitionSet& partitions, Described::Assignment& into) {
    list_partitions(partitions, into.topic_partitions);
    for (auto& topic : into.topic_partitions) topic.topic_name = call.at.topics->name_of(topic.topic_id).value_or("");
  };
  response.group_state = consumer.state();
  response.group_epoch = consumer.epoch;
  response.assignment_epoch = consumer.assignment_epoch;
  response.assignor_name = consumer.preferred_assignor();
  for (const auto& [id, member] : consumer.members) {
    auto& described = response.members.emplace_back();
    described.member_id = id;
    described.instance_id = member.metadata.instance_id;
    described.rack_id = member.metadata.rack_id;
    described.member_epoch = member.epoch;
    described.client_id = member.metadata.client_id;
    described.client_host = member.metadata.client_host;
    described.subscribed_topic_names = member.metadata.subscribed_topic_names;
    described.subscribed_topic_regex = member.metadata.subscribed_topic_regex;
    name(member.assigned, described.assignment);
    name(consumer.target_of(id), described.target_assignment);
    described.member_type = member.is_classic() ? 0 : 1;
  }
  reply(call.request, group->written, std::move(response));
  return take();
}

GroupEffects GroupCoordinator::step(const GroupCall& call, const DeleteGroup& request) {
  protocol::DeleteGroupsResponse::DeletableGroupResult response;
  response.group_id = request.group_id;
  Group* const group = find(request.group_id);
  if (group == nullptr) {
    response.error_code = to_wire(ErrorCode::group_id_not_found);
  } else if (group->has_members()) {
    response.error_code = to_wire(ErrorCode::non_empty_group);
  } else if (group->is_share()) {
    response.error_code =
        to_wire(ErrorCode::unsupported_version);  // only an extension can delete its state in __share_group_state
  } else {
    delete_group(*group);
  }
  reply(call.request, position_, std::move(response));
  return take();
}

// With all that it has committed. It is gone when this returns, unless somebody is about to join.
void GroupCoordinator::delete_group(Group& group) {
  SQUALL_ASSERT(!group.has_members(), "only an empty group is deleted");
  const std::string id = group.id;
  const GroupOffsets offsets = group.offsets;
  for (const auto& [topic, partitions] : offsets) {
    for (const auto& [index, committed] : partitions) forget_offset(id, topic, index);
  }
  forget_pending(group, nullptr);
  if (group.consumer) {
    erase_consumer_group(group);
  } else if (group.reserved) {
    erase_streams_group(group);
  } else if (group.recorded) {
    erase(protocol::GroupMetadataKey{id});
  }
  SQUALL_ASSERT(group.offsets.empty() && group.pending_offsets.empty(), "a deleted group leaves no offsets");
  forget_if_idle(id);
}

}  // namespace squall::broker
