// Repairs a consumer group that was loaded from a log with missing records.
//
// The cleaner removes a record once a later one has its key. If an unclean election then loses the later record, the log has
// neither of them. Another replica may still have the earlier record, followed by those of a coordinator that never saw it.
#include <algorithm>
#include <string>
#include <vector>

#include "broker/groups/core/group_coordinator.h"

namespace squall::broker {
namespace {

// Whether a later record gave the member's instance id, or one of its partitions, to another member.
bool is_superseded(const ConsumerGroup& group, const ConsumerMember& member) {
  const auto is_lost = [&](const auto& holders, const auto& key) {
    const auto holder = holders.find(key);
    return holder == holders.end() || holder->second != member.id;
  };
  if (member.metadata.instance_id && is_lost(group.static_ids, *member.metadata.instance_id)) return true;
  return std::ranges::any_of(together(member.assigned, member.revoking),
                             [&](const GroupPartition& partition) { return is_lost(group.owners, partition); });
}

// The members that are superseded or have no metadata record.
std::vector<std::string> invalid_members(const ConsumerGroup& group) {
  const auto none = ConsumerMember::no_metadata();
  std::vector<std::string> ids;
  for (const auto& [id, member] : group.members) {
    if (member.metadata == none || is_superseded(group, member)) ids.push_back(id);
  }
  for (const auto& [id, target] : group.targets) {
    if (!group.members.contains(id)) ids.push_back(id);
  }
  return ids;
}

std::int32_t highest_epoch_in(const ConsumerGroup& group) {
  std::int32_t highest = std::max(group.epoch, group.assignment_epoch);
  for (const auto& [id, member] : group.members) highest = std::max({highest, member.epoch, member.previous_epoch});
  return highest;
}

// Once the epoch's targets are computed, every member has one. Until then, no member reaches that epoch.
bool lacks_target_records(const ConsumerGroup& group) {
  const bool is_assigned = group.epoch == group.assignment_epoch;
  return std::ranges::any_of(group.members, [&](const auto& member) {
    return is_assigned ? !group.targets.contains(member.first) : member.second.epoch == group.epoch;
  });
}

// A member that has lost all its records may never return, and has no session that could expire.
bool assigns_each_partition_once(const ConsumerGroup& group, const GroupTopics& topics) {
  std::size_t subscribed = 0;
  for (const std::string& name : group.subscriptions()) {
    if (const auto topic = topics.find(name)) subscribed += static_cast<std::size_t>(topic->partitions);
  }
  std::vector<GroupPartition> assigned;
  for (const auto& [id, target] : group.targets) assigned.insert(assigned.end(), target.begin(), target.end());
  std::ranges::sort(assigned);
  return assigned.size() == subscribed && std::ranges::adjacent_find(assigned) == assigned.end();
}

}  // namespace

void GroupCoordinator::repair_consumer_group(const GroupMoment& at, Group& group) {
  SQUALL_ASSERT(group.consumer.has_value(), "only a KIP-848 group is repaired");
  // The coordinator that wrote the consumer group did not know of the classic one. This also clears `recorded`.
  if (group.classic.protocol_type) erase(protocol::GroupMetadataKey{group.id});
  ConsumerGroup& consumer = *group.consumer;
  const std::vector<std::string> invalid = invalid_members(consumer);
  const std::int32_t highest = highest_epoch_in(consumer);
  const bool has_wrong_targets = lacks_target_records(consumer) ||
                                 (has_current_targets(at, consumer) && !assigns_each_partition_once(consumer, *at.topics));
  if (group.recorded && highest == consumer.epoch && invalid.empty() && !has_wrong_targets) return;
  // These members rejoin after UNKNOWN_MEMBER_ID. The next heartbeat computes all targets.
  for (const std::string& id : invalid) erase_consumer(group, id);
  consumer.epoch = highest;
  begin_epoch(group, consumer.metadata_hash, "records-lost");
}

}  // namespace squall::broker
