// SyncGroup: the leader hands in who does what; that is written down, and only then told.
#include <algorithm>

#include "broker/groups/core/group_coordinator.h"
#include "core/base/assert.h"
#include "core/base/reached.h"

namespace squall::broker {

using protocol::ErrorCode;
using protocol::SyncGroupRequest;
using protocol::SyncGroupResponse;

namespace {

bool contradicts(const std::optional<std::string>& said, const std::optional<std::string>& known) {
  return said && known && *said != *known;
}

ErrorCode check_sync(const ClassicGroup& group, const SyncGroupRequest& request) {
  const ErrorCode wrong = group.check_member(request.member_id, request.group_instance_id);
  if (wrong != ErrorCode::none) return wrong;
  if (request.generation_id != group.generation) return ErrorCode::illegal_generation;
  if (group.state == ClassicState::preparing_rebalance) return ErrorCode::rebalance_in_progress;
  const bool other =
      contradicts(request.protocol_type, group.protocol_type) || contradicts(request.protocol_name, group.protocol);
  return other ? ErrorCode::inconsistent_group_protocol : ErrorCode::none;
}

SyncGroupResponse assignment_of(const ClassicGroup& group, const ClassicMember& member) {
  SQUALL_ASSERT(group.state == ClassicState::stable && group.assigned, "an assignment is written before it is sent");
  SQUALL_ASSERT(!member.owes_sync, "a member that has synced cannot miss the sync deadline");
  SyncGroupResponse response;
  response.protocol_type = group.protocol_type;
  response.protocol_name = group.protocol;
  response.assignment = member.assignment;
  return response;
}

SyncGroupResponse sync_refusal(ErrorCode error) {
  SyncGroupResponse response;
  response.error_code = to_wire(error);
  return response;
}

}  // namespace

GroupEffects GroupCoordinator::step(const GroupCall& call, const SyncGroupRequest& request) {
  Group* const group = find(request.group_id);
  if (group != nullptr && group->consumer) {
    const ErrorCode refused = sync_consumer_group(call, request, *group);
    if (refused != ErrorCode::none) reply(call.request, 0, sync_refusal(refused));
    return take();
  }
  const ErrorCode wrong = group == nullptr ? ErrorCode::unknown_member_id : check_sync(group->classic, request);
  if (wrong != ErrorCode::none) {
    reply(call.request, 0, sync_refusal(wrong));
    return take();
  }
  ClassicGroup& classic = group->classic;
  ClassicMember& member = *classic.find(request.member_id);
  SQUALL_ASSERT(request.generation_id == classic.generation, "only a member of the current generation syncs");
  SQUALL_ASSERT(!member.join, "no member waits for JoinGroup and SyncGroup at once");
  member.owes_sync = false;
  if (classic.all_synced()) classic.sync_ends = end_of_time;
  if (classic.state == ClassicState::stable) {
    reply(call.request, group->written, assignment_of(classic, member));
    return take();
  }
  if (member.sync) reply(*member.sync, 0, sync_refusal(ErrorCode::rebalance_in_progress));  // the same client, once more
  member.sync = call.request;
  if (classic.is_leader(member.id)) finish_rebalance(call.at, *group, request);
  return take();
}

// A member that the leader has forgotten gets nothing.
void GroupCoordinator::finish_rebalance(const GroupMoment& at, Group& group, const SyncGroupRequest& request) {
  ClassicGroup& classic = group.classic;
  SQUALL_ASSERT(classic.state == ClassicState::completing_rebalance && !classic.assigned, "a generation is assigned once");
  SQUALL_ASSERT(classic.is_leader(request.member_id), "only the leader assigns partitions");
  protocol::GroupMetadataValue record = record_of(classic, at.wall_ms);
  for (auto& member : record.members) {
    const auto given =
        std::ranges::find(request.assignments, member.member_id, &SyncGroupRequest::SyncGroupRequestAssignment::member_id);
    member.assignment = given == request.assignments.end() ? ByteBuffer{} : given->assignment;
  }
  if (!write(protocol::GroupMetadataKey{group.id}, group_metadata_version, record)) {
    reached<"groups: an assignment is larger than a record may be">();
    refuse_syncs(at, group, ErrorCode::unknown_server_error);
    return prepare_rebalance(at, group, "assignment-too-large");
  }
  for (auto& [id, member] : classic.members) {
    if (!member.sync) continue;
    reply(*std::exchange(member.sync, std::nullopt), group.written, assignment_of(classic, member));
    renew_session(at, group, member);
  }
  effects_.news.push_back({.after = group.written,
                           .stable = true,
                           .group = group.id,
                           .generation = classic.generation,
                           .members = classic.members.size(),
                           .reason = {}});
}

void GroupCoordinator::refuse_syncs(const GroupMoment& at, Group& group, ErrorCode error) {
  for (auto& [id, member] : group.classic.members) {
    if (!member.sync) continue;
    reply(*std::exchange(member.sync, std::nullopt), 0, sync_refusal(error));
    renew_session(at, group, member);
  }
}

// Who was told of the generation and does not ask for its part would hold up the next rebalance, too.
void GroupCoordinator::expire_syncs(const GroupMoment& at, Group& group) {
  ClassicGroup& classic = group.classic;
  classic.sync_ends = end_of_time;
  std::vector<std::string> missing;
  for (const auto& [id, member] : classic.members) {
    if (member.owes_sync) missing.push_back(id);
  }
  if (missing.empty()) return;
  for (const std::string& id : missing) remove_member(group, id);
  prepare_rebalance(at, group, "sync-expired");
}

// As it is to be written down, with the assignments that the members have now.
protocol::GroupMetadataValue GroupCoordinator::record_of(const ClassicGroup& group, std::int64_t since_ms) {
  protocol::GroupMetadataValue record;
  record.protocol_type = group.protocol_type.value_or("");
  record.generation = group.generation;
  record.protocol = group.protocol;
  record.leader = group.leader;
  record.current_state_timestamp = since_ms;
  for (const auto& [id, member] : group.members) {
    const ByteBuffer* const subscription = member.metadata(group.protocol.value_or(""));
    auto& written = record.members.emplace_back();
    written.member_id = id;
    written.group_instance_id = member.instance_id;
    written.client_id = member.client_id;
    written.client_host = member.client_host;
    written.rebalance_timeout = static_cast<std::int32_t>(to_ms(member.rebalance_timeout));
    written.session_timeout = static_cast<std::int32_t>(to_ms(member.session_timeout));
    if (subscription != nullptr) written.subscription = *subscription;
    written.assignment = member.assignment;
  }
  return record;
}

}  // namespace squall::broker
