// The replay of a share group's records, and its directory of initialised partitions.
#include <algorithm>

#include "broker/share/core/share_groups.h"
#include "core/base/assert.h"

namespace squall::broker::share {
namespace {

using Directory = protocol::ShareGroupStatePartitionMetadataValue;

void replay_directory(const Directory& value, ShareGroups::Group& group) {
  group.states = {partition_set(value.initializing_topics), partition_set(value.initialized_topics)};
  for (const auto& topic : value.deleting_topics) group.states.deleting.insert(topic.topic_id);
}

}  // namespace

// Compaction may have removed any earlier record, so each record creates its group and its member, and no tombstone does.
void ShareGroups::replay(const protocol::GroupKey& key, const protocol::GroupValue* value) {
  using namespace protocol;
  const auto in_group = [&]<class Value>(const std::string& id, const Value& empty, const auto& apply) {
    if (value != nullptr) return apply(groups_[id], std::get<Value>(*value));
    if (const auto group = groups_.find(id); group != groups_.end()) apply(group->second, empty);
  };
  const auto in_member = [&]<class Value>(const auto& member_key, const Value& empty, const auto& apply) {
    in_group(member_key.group_id, empty, [&](Group& group, const Value& stored) {
      if (value != nullptr || group.members.contains(member_key.member_id)) apply(group.members[member_key.member_id], stored);
    });
  };
  if (const auto* metadata = std::get_if<ShareGroupMetadataKey>(&key)) {
    if (value == nullptr) return void(groups_.erase(metadata->group_id));
    Group& group = groups_[metadata->group_id];
    group.epoch = std::get<ShareGroupMetadataValue>(*value).epoch;
    group.metadata_hash = std::get<ShareGroupMetadataValue>(*value).metadata_hash;
  } else if (const auto* member = std::get_if<ShareGroupMemberMetadataKey>(&key)) {
    in_group(member->group_id, ShareGroupMemberMetadataValue{}, [&](Group& group, const ShareGroupMemberMetadataValue& stored) {
      value == nullptr ? void(group.members.erase(member->member_id))
                       : void(group.members[member->member_id].metadata = stored);
    });
  } else if (const auto* assignment = std::get_if<ShareGroupTargetAssignmentMetadataKey>(&key)) {
    in_group(assignment->group_id, ShareGroupTargetAssignmentMetadataValue{},
             [](Group& group, const auto& stored) { group.assignment_epoch = stored.assignment_epoch; });
  } else if (const auto* target = std::get_if<ShareGroupTargetAssignmentMemberKey>(&key)) {
    in_member(*target, ShareGroupTargetAssignmentMemberValue{},
              [](Member& one, const auto& stored) { one.target = partition_set(stored.topic_partitions); });
  } else if (const auto* current = std::get_if<ShareGroupCurrentMemberAssignmentKey>(&key)) {
    in_member(*current, ShareGroupCurrentMemberAssignmentValue{}, [](Member& one, const auto& stored) {
      one.epoch = stored.member_epoch;
      one.previous_epoch = stored.previous_member_epoch;
      one.assigned = partition_set(stored.assigned_partitions);
    });
  } else if (const auto* directory = std::get_if<ShareGroupStatePartitionMetadataKey>(&key)) {
    in_group(directory->group_id, Directory{}, [](Group& group, const Directory& stored) { replay_directory(stored, group); });
  }
}

bool ShareGroups::take_due_check(const GroupTurn& turn, const std::string& id) {
  Group& group = groups_.at(id);
  const PartitionSet subscribed = subscribed_partitions(turn, group);
  if (subscribed.empty() || (turn.at.now < group.next_check && std::ranges::includes(group.states.initialized, subscribed)))
    return false;
  group.next_check = turn.at.now + limits_.check_interval;
  return true;
}

std::expected<std::int32_t, Rejection> ShareGroups::new_state_epoch(const GroupTurn& turn, const std::string& id,
                                                                    std::int32_t stored_epoch) {
  if (turn.log.is_taken(id)) return std::unexpected(find(turn, id).error());
  const auto known = groups_.find(id);
  const Group fresh{.used_epoch = 1};
  const Group& group = known == groups_.end() ? fresh : known->second;
  const std::int32_t highest = std::min(std::max(group.used_epoch, stored_epoch), INT32_MAX - 1);
  if (group.epoch <= highest) {
    const protocol::ShareGroupMetadataValue value{highest + 1, group.metadata_hash};
    if (auto stored = append(turn.log, {{protocol::ShareGroupMetadataKey{id}, value}}); !stored)
      return std::unexpected(stored.error());
  }
  return groups_.at(id).used_epoch = groups_.at(id).epoch;
}

std::expected<void, Rejection> ShareGroups::set_states(const GroupTurn& turn, const std::string& id, StateDirectory states) {
  const GroupTopics& topics = *turn.at.topics;
  for (PartitionSet* partitions : {&states.initializing, &states.initialized})
    std::erase_if(*partitions, [&](const GroupPartition& one) { return !topics.name_of(one.topic); });
  std::erase_if(states.deleting, [&](Uuid topic) { return !topics.name_of(topic); });
  if (states == groups_.at(id).states) return {};
  Directory value;
  list_partitions(states.initializing, value.initializing_topics);
  list_partitions(states.initialized, value.initialized_topics);
  for (auto* listed : {&value.initializing_topics, &value.initialized_topics}) {
    for (auto& topic : *listed) topic.topic_name = topics.name_of(topic.topic_id).value_or("");
  }
  for (const Uuid topic : states.deleting) value.deleting_topics.push_back({topic, topics.name_of(topic).value_or("")});
  return append(turn.log, {{protocol::ShareGroupStatePartitionMetadataKey{id}, std::move(value)}});
}

// Kafka's replay requires this order.
void ShareGroups::remove(const GroupTurn& turn, const std::string& id) {
  SQUALL_ASSERT(groups_.at(id).members.empty(), "only an empty group is deleted");
  const auto removed = append(turn.log, {{protocol::ShareGroupTargetAssignmentMetadataKey{id}},
                                         {protocol::ShareGroupStatePartitionMetadataKey{id}},
                                         {protocol::ShareGroupMetadataKey{id}}});
  SQUALL_ASSERT(removed.has_value() && !groups_.contains(id), "the group's tombstone frees its id");
}

}  // namespace squall::broker::share
