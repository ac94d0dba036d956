// What the records of a group of the consumer protocol mean.
#include "broker/groups/core/group_coordinator.h"
#include "core/base/overloaded.h"

namespace squall::broker {

namespace {

// The group that such a record is about; null: it is of another kind.
const std::string* consumer_group_of(const protocol::GroupKey& key) {
  return std::visit(Overloaded{
                        [](const protocol::ConsumerGroupMetadataKey& one) { return &one.group_id; },
                        [](const protocol::ConsumerGroupMemberMetadataKey& one) { return &one.group_id; },
                        [](const protocol::ConsumerGroupTargetAssignmentMetadataKey& one) { return &one.group_id; },
                        [](const protocol::ConsumerGroupTargetAssignmentMemberKey& one) { return &one.group_id; },
                        [](const protocol::ConsumerGroupCurrentMemberAssignmentKey& one) { return &one.group_id; },
                        [](const protocol::ConsumerGroupRegularExpressionKey& one) { return &one.group_id; },
                        [](const auto&) -> const std::string* { return nullptr; },
                    },
                    key);
}

void replay_member(ConsumerGroup& group, const std::string& id, const protocol::ConsumerGroupMemberMetadataValue* value) {
  if (value == nullptr) return group.remove(id);
  auto& metadata = group.member_named(id).metadata;
  // It may have been another instance: of that one nothing must stay, or it would be a member that is not there.
  const auto before = group.static_ids.find(metadata.instance_id.value_or(""));
  if (before != group.static_ids.end() && before->second == id) group.static_ids.erase(before);
  metadata = *value;
  if (value->instance_id) group.static_ids[*value->instance_id] = id;
}

void replay_target(ConsumerGroup& group, const std::string& id,
                   const protocol::ConsumerGroupTargetAssignmentMemberValue* value) {
  if (value == nullptr) {
    group.targets.erase(id);
  } else {
    group.targets[id] = partition_set(value->topic_partitions);
  }
}

void replay_current(ConsumerGroup& group, const std::string& id,
                    const protocol::ConsumerGroupCurrentMemberAssignmentValue* value) {
  if (value == nullptr) {
    if (ConsumerMember* const member = group.find(id)) group.place(*member, {}, {});
    return;
  }
  ConsumerMember& member = group.member_named(id);
  member.epoch = value->member_epoch;
  member.previous_epoch = value->previous_member_epoch;
  member.state = static_cast<MemberState>(value->state);
  group.place(member, partition_set(value->assigned_partitions), partition_set(value->partitions_pending_revocation));
}

void replay_regex(ConsumerGroup& group, const std::string& expression,
                  const protocol::ConsumerGroupRegularExpressionValue* value) {
  if (value == nullptr) {
    group.regexes.erase(expression);
  } else {
    group.regexes[expression] = {{value->topics.begin(), value->topics.end()}, value->version};
  }
}

}  // namespace

void GroupCoordinator::replay_consumer(const protocol::GroupKey& key, const protocol::GroupValue* value) {
  const std::string* const id = consumer_group_of(key);
  if (id == nullptr) return;
  if (value == nullptr && (find(*id) == nullptr || !find(*id)->consumer)) return;
  Group& held = group_named(*id);
  if (!held.consumer) {
    held.reserved.reset();
    discard_classic_group(held);
    held.consumer.emplace();
  }
  ConsumerGroup& group = *held.consumer;
  const auto as = [&]<class Value>(std::type_identity<Value>) {
    return value == nullptr ? nullptr : std::get_if<Value>(value);
  };
  std::visit(
      Overloaded{
          [&](const protocol::ConsumerGroupMetadataKey&) {
            const auto* const epoch = as(std::type_identity<protocol::ConsumerGroupMetadataValue>{});
            held.recorded = epoch != nullptr;
            if (epoch == nullptr) return discard_consumer_group(held);
            group.epoch = epoch->epoch;
            group.metadata_hash = epoch->metadata_hash;
          },
          [&](const protocol::ConsumerGroupTargetAssignmentMetadataKey&) {
            const auto* const epoch = as(std::type_identity<protocol::ConsumerGroupTargetAssignmentMetadataValue>{});
            group.assignment_epoch = epoch == nullptr ? 0 : epoch->assignment_epoch;
          },
          [&](const protocol::ConsumerGroupMemberMetadataKey& one) {
            replay_member(group, one.member_id, as(std::type_identity<protocol::ConsumerGroupMemberMetadataValue>{}));
          },
          [&](const protocol::ConsumerGroupTargetAssignmentMemberKey& one) {
            replay_target(group, one.member_id, as(std::type_identity<protocol::ConsumerGroupTargetAssignmentMemberValue>{}));
          },
          [&](const protocol::ConsumerGroupCurrentMemberAssignmentKey& one) {
            replay_current(group, one.member_id, as(std::type_identity<protocol::ConsumerGroupCurrentMemberAssignmentValue>{}));
          },
          [&](const protocol::ConsumerGroupRegularExpressionKey& one) {
            replay_regex(group, one.regular_expression,
                         as(std::type_identity<protocol::ConsumerGroupRegularExpressionValue>{}));
          },
          [](const auto&) {},
      },
      key);
}

}  // namespace squall::broker
