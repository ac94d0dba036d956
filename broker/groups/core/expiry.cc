// What time does to groups: sessions, rebalances and offsets come to their end.
#include <algorithm>

#include "broker/groups/core/group_coordinator.h"
#include "core/base/assert.h"
#include "core/base/reached.h"

namespace squall::broker {

GroupEffects GroupCoordinator::tick(const GroupMoment& at) {
  const bool checks_retention = offsets_check_ <= at.now;
  return tick(at, checks_retention ? groups_from({}, size()) : due_groups(at.now, size()), checks_retention);
}

GroupEffects GroupCoordinator::tick(const GroupMoment& at, const GroupIds& ids, bool checks_retention) {
  for (const std::string& id : ids) run_alarm(at, id);
  if (checks_retention) expire_offsets(at, ids);
  return take();
}

GroupIds GroupCoordinator::due_groups(Instant now, std::size_t count) const {
  GroupIds due;
  for (const auto& [alarm, id] : alarms_) {
    if (alarm > now || due.size() == count) break;
    SQUALL_ASSERT(groups_.contains(id) && groups_.at(id).alarm == alarm, "the timer queue matches the groups");
    due.insert(id);
  }
  return due;
}

GroupIds GroupCoordinator::groups_from(std::string_view first, std::size_t count) const {
  GroupIds ids;
  for (auto at = groups_.lower_bound(first); at != groups_.end() && ids.size() < count; ++at) ids.insert(ids.end(), at->first);
  return ids;
}

void GroupCoordinator::run_alarm(const GroupMoment& at, const std::string& id) {
  Group& group = groups_.at(id);
  if (group.alarm > at.now) return;
  alarms_.erase({std::exchange(group.alarm, end_of_time), id});
  expire(at, group);
  arm(group, group.deadline());
  forget_if_idle(id);
}

void GroupCoordinator::resume(const GroupMoment& at) {
  for (auto& [id, group] : groups_) {
    ClassicGroup& classic = group.classic;
    for (auto& [name, member] : classic.members) {
      if (!member.is_new) renew_session(at, group, member);
    }
    const Instant restarted = at.now + classic.rebalance_timeout();
    if (!classic.initial) classic.join_ends = std::max(classic.join_ends, restarted);
    classic.sync_ends = std::max(classic.sync_ends, restarted);
    if (group.consumer) resume_consumers(at, group);
  }
}

void GroupCoordinator::expire(const GroupMoment& at, Group& group) {
  if (group.reserved && group.reserved->sessions_end <= at.now) group.reserved->sessions_end = end_of_time;
  if (group.consumer) return expire_consumers(at, group);
  expire_members(at, group);
  if (group.classic.join_ends <= at.now) extend_or_complete_join(at, group);
  if (group.classic.sync_ends <= at.now) {
    reached<"groups: an assignment is not made, or not fetched, in time">();
    expire_syncs(at, group);
  }
}

void GroupCoordinator::expire_members(const GroupMoment& at, Group& group) {
  ClassicGroup& classic = group.classic;
  const std::size_t waited_for = std::erase_if(classic.pending, [&](const auto& one) { return one.second <= at.now; });
  std::vector<std::string> gone;
  for (const auto& [id, member] : classic.members) {
    if (member.deadline() <= at.now) gone.push_back(id);
  }
  for (const std::string& id : gone) remove_member(group, id);
  if (!gone.empty()) return rebalance_or_complete(at, group, "session-expired");
  if (waited_for > 0) {
    reached<"groups: who was given an id never came back with it">();
    maybe_complete_join(at, group);
  }
}

void GroupCoordinator::expire_offsets(const GroupMoment& at, const GroupIds& ids) {
  if (offsets_check_ <= at.now) offsets_check_ = at.now + config_.offsets_retention_check_interval;
  for (const std::string& id : ids) {
    if (!groups_.contains(id)) continue;
    Group& group = *find(id);
    if (group.reserved) continue;  // its members cannot commit here, and need their offsets when Kafka returns
    const bool any_left = expire_offsets(group, at.wall_ms);
    if (!any_left && !group.has_members() && group.classic.pending.empty()) delete_group(group);
  }
}

// While a group rebalances nobody knows what it uses (KAFKA-13636). One without members keeps what it has for as long as it has
// had none; one that never had any, for as long as nobody commits.
bool GroupCoordinator::expire_offsets(Group& group, std::int64_t now_ms) {
  const ClassicGroup& classic = group.classic;
  const bool has_members = group.has_members();
  const auto in_use = group.consumer ? std::optional{group.consumer->subscriptions()} : classic.subscriptions();
  if (classic.state != ClassicState::empty && (classic.state != ClassicState::stable || !in_use)) return true;
  const auto expired = [&](const CommittedOffset& offset) {
    if (offset.expires_ms >= 0) return now_ms >= offset.expires_ms;
    if (!has_members) reached<"regression: retention checks an empty group's offset">();
    const bool by_state = !has_members && classic.protocol_type && classic.state_since_ms >= 0;
    return now_ms - (by_state ? classic.state_since_ms : offset.committed_ms) >= to_ms(config_.offsets_retention);
  };
  std::vector<std::pair<std::string, std::int32_t>> gone;
  bool any_left = !group.pending_offsets.empty();
  for (const auto& [topic, partitions] : group.offsets) {
    const bool kept = has_members && in_use->contains(topic);
    for (const auto& [index, committed] : partitions) {
      if (!kept && expired(committed) && !group.pending_offsets.contains({topic, index})) {
        gone.emplace_back(topic, index);
      } else {
        any_left = true;
      }
    }
  }
  if (!gone.empty()) reached<"groups: committed offsets expire">();
  for (const auto& [topic, index] : gone) forget_offset(group.id, topic, index);
  return any_left;
}

}  // namespace squall::broker
