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

// The members that have an assignment or a target, but no subscription.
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

// A member that has reached the group epoch would ignore another target for that epoch.
bool lacks_target_records(const ConsumerGroup& group) {
  const bool is_assigned = group.epoch == group.assignment_epoch;
  return std::ranges::any_of(group.members, [&](const auto& member) {
    return is_assigned ? !group.targets.contains(member.first) : member.second.epoch == group.epoch;
  });
}

}  // namespace

void GroupCoordinator::repair_consumer_group(Group& group) {
  SQUALL_ASSERT(group.consumer.has_value(), "a classic group has only one record");
  ConsumerGroup& consumer = *group.consumer;
  const std::vector<std::string> unknown = members_without_metadata(consumer);
  const std::int32_t highest = highest_epoch_in(consumer);
  if (group.recorded && highest == consumer.epoch && unknown.empty() && !lacks_target_records(consumer)) return;
  // These members rejoin after UNKNOWN_MEMBER_ID. The next heartbeat computes all targets.
  for (const std::string& id : unknown) erase_consumer(group, id);
  consumer.epoch = highest;
  begin_epoch(group, consumer.metadata_hash, "records-lost");
}

}  // namespace squall::broker
