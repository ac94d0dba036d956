// Repairs a consumer group that was loaded from a log with missing records.
//
// The cleaner removes a record once a later one has its key. If an unclean election then loses the later record, the log has
// neither of them.
#include <algorithm>
#include <string>
#include <vector>

#include "broker/groups/core/group_coordinator.h"

namespace squall::broker {
namespace {

// The members that have an assignment or a target, but no metadata record.
std::vector<std::string> members_without_metadata(const ConsumerGroup& group) {
  const auto none = ConsumerMember::no_metadata();
  std::vector<std::string> ids;
  for (const auto& [id, member] : group.members) {
    if (member.metadata == none) ids.push_back(id);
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
bool has_unassigned_partitions(const ConsumerGroup& group, const GroupTopics& topics) {
  std::size_t subscribed = 0;
  for (const std::string& name : group.subscriptions()) {
    if (const auto topic = topics.find(name)) subscribed += static_cast<std::size_t>(topic->partitions);
  }
  std::size_t assigned = 0;
  for (const auto& [id, target] : group.targets) assigned += target.size();
  return assigned < subscribed;
}

}  // namespace

void GroupCoordinator::repair_consumer_group(const GroupMoment& at, Group& group) {
  SQUALL_ASSERT(group.consumer.has_value(), "only a KIP-848 group is repaired");
  ConsumerGroup& consumer = *group.consumer;
  const std::vector<std::string> unknown = members_without_metadata(consumer);
  const std::int32_t highest = highest_epoch_in(consumer);
  const bool lacks_a_member = has_current_targets(at, consumer) && has_unassigned_partitions(consumer, *at.topics);
  if (group.recorded && highest == consumer.epoch && unknown.empty() && !lacks_target_records(consumer) && !lacks_a_member) {
    return;
  }
  // These members rejoin after UNKNOWN_MEMBER_ID. The next heartbeat computes all targets.
  for (const std::string& id : unknown) erase_consumer(group, id);
  consumer.epoch = highest;
  begin_epoch(group, consumer.metadata_hash, "records-lost");
}

}  // namespace squall::broker
