// A rebalance: members are asked to join again, and when all have, or the time is up, the next generation begins.
#include <algorithm>

#include "broker/groups/core/group_coordinator.h"
#include "core/base/assert.h"
#include "core/base/reached.h"

namespace squall::broker {

using protocol::ErrorCode;

void GroupCoordinator::rebalance_or_complete(const GroupMoment& at, Group& group, std::string_view reason) {
  if (group.classic.state == ClassicState::preparing_rebalance) {
    maybe_complete_join(at, group);
  } else {
    prepare_rebalance(at, group, reason);
  }
}

void GroupCoordinator::prepare_rebalance(const GroupMoment& at, Group& group, std::string_view reason) {
  SQUALL_ASSERT(group.classic.state != ClassicState::preparing_rebalance, "a running join phase is not restarted");
  SQUALL_ASSERT(group.classic.join_ends == end_of_time && !group.classic.initial, "the join timer ends with its phase");
  ClassicGroup& classic = group.classic;
  if (classic.state == ClassicState::completing_rebalance) refuse_syncs(at, group, ErrorCode::rebalance_in_progress);
  for (auto& [id, member] : classic.members) member.owes_sync = false;
  classic.sync_ends = end_of_time;
  const bool begins = classic.state == ClassicState::empty;
  classic.state = ClassicState::preparing_rebalance;
  classic.state_since_ms = at.wall_ms;
  ++group.activity.rebalances;
  effects_.news.push_back({.after = group.written,
                           .stable = false,
                           .group = group.id,
                           .generation = classic.generation,
                           .members = classic.members.size(),
                           .reason = reason});
  if (begins) {
    const Duration delay = config_.initial_rebalance_delay;
    classic.initial = ClassicGroup::InitialWait{.left = std::max(classic.rebalance_timeout() - delay, Duration{0})};
    classic.join_ends = at.now + delay;
  } else if (classic.all_joined()) {
    return complete_join(at, group);
  } else {
    classic.join_ends = at.now + classic.rebalance_timeout();
  }
  arm(group, classic.join_ends);
}

// Called whenever somebody joined or went: had the last one that was waited for gone unnoticed, the others would wait for the
// whole time (KAFKA-9752).
void GroupCoordinator::maybe_complete_join(const GroupMoment& at, Group& group) {
  const ClassicGroup& classic = group.classic;
  if (classic.state == ClassicState::preparing_rebalance && !classic.initial && classic.all_joined()) complete_join(at, group);
}

void GroupCoordinator::extend_or_complete_join(const GroupMoment& at, Group& group) {
  ClassicGroup& classic = group.classic;
  if (!classic.initial || !classic.initial->came || classic.initial->left == Duration{0}) return complete_join(at, group);
  const Duration more = std::min(config_.initial_rebalance_delay, classic.initial->left);
  classic.initial = ClassicGroup::InitialWait{.left = classic.initial->left - more};
  classic.join_ends = at.now + more;
  arm(group, classic.join_ends);
}

void GroupCoordinator::complete_join(const GroupMoment& at, Group& group) {
  SQUALL_ASSERT(group.classic.state == ClassicState::preparing_rebalance, "a generation starts from a join phase");
  SQUALL_ASSERT(group.classic.sync_ends == end_of_time, "the sync timer does not run during the join phase");
  ClassicGroup& classic = group.classic;
  std::vector<std::string> missing;
  for (const auto& [id, member] : classic.members) {
    if (!member.join && !member.instance_id) missing.push_back(id);  // static members may come back until their session ends
  }
  if (!missing.empty()) reached<"groups: a rebalance ends without a member that it waited for">();
  for (const std::string& id : missing) classic.remove(id);
  if (!classic.members.empty() && !classic.elect_leader()) {
    reached<"groups: nobody has joined who could lead">();
    classic.join_ends = at.now + classic.rebalance_timeout();
    return arm(group, classic.join_ends);
  }
  classic.join_ends = end_of_time;
  classic.initial.reset();
  if (classic.members.empty()) {
    classic.state = ClassicState::empty;
    if (classic.generation == 0 && !group.recorded) return;  // nobody has heard of this group
    ++classic.generation;
    classic.protocol.reset();
    classic.leader.reset();
    if (write(protocol::GroupMetadataKey{group.id}, group_metadata_version, record_of(classic, at.wall_ms))) return;
    // The limit was lowered after the members joined. The next coordinator loads them, and their sessions expire again.
    classic.assigned = true;
    classic.state_since_ms = at.wall_ms;
    effects_.news.push_back({.after = group.written,
                             .stable = false,
                             .group = group.id,
                             .generation = classic.generation - 1,
                             .members = 0,
                             .reason = record_too_large_reason});
    return;
  }
  ++classic.generation;
  const ClassicMember* const leader = classic.leader ? classic.find(*classic.leader) : nullptr;
  SQUALL_ASSERT(leader != nullptr && leader->join, "the leader of a generation has joined it");
  classic.protocol = classic.select_protocol();
  classic.state = ClassicState::completing_rebalance;
  classic.assigned = false;
  classic.state_since_ms = at.wall_ms;
  for (auto& [id, member] : classic.members) {
    SQUALL_ASSERT(member.join || member.instance_id, "only a static member stays without rejoining");
    SQUALL_ASSERT(!member.sync && !member.owes_sync, "no SyncGroup state carries over to the next generation");
    SQUALL_ASSERT(member.metadata(*classic.protocol) != nullptr, "every member supports the selected protocol");
    if (member.join) reply_joined(*std::exchange(member.join, std::nullopt), group, member, classic.is_leader(id));
    member.is_new = false;
    member.owes_sync = true;
    renew_session(at, group, member);
  }
  classic.sync_ends = at.now + classic.rebalance_timeout();
  arm(group, classic.sync_ends);
}

// Whatever it waits for is answered: its client comes again, if it is still there.
void GroupCoordinator::remove_member(Group& group, const std::string& id) {
  if (ClassicMember* const member = group.classic.find(id)) {
    if (member->join) refuse_join(*member->join, {}, ErrorCode::unknown_member_id);
    if (member->sync) {
      protocol::SyncGroupResponse gone;
      gone.error_code = to_wire(ErrorCode::unknown_member_id);
      reply(*member->sync, 0, std::move(gone));
    }
  }
  group.classic.remove(id);
}

void GroupCoordinator::renew_session(const GroupMoment& at, Group& group, ClassicMember& member) {
  member.session_ends = at.now + member.session_timeout;
  arm(group, member.session_ends);
}

}  // namespace squall::broker
