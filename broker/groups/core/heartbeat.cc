// Heartbeat and LeaveGroup: members that are still there, and members that go.
#include "broker/groups/core/group_coordinator.h"

namespace squall::broker {

using protocol::ErrorCode;

// What coordinators hear most: each name is looked up once.
GroupEffects GroupCoordinator::step(const GroupCall& call, const protocol::HeartbeatRequest& request) {
  Group* const group = find(request.group_id);
  ErrorCode error = ErrorCode::none;
  if (group != nullptr && group->consumer) {
    error = heed_classic(call, request, *group);
  } else {
    ClassicMember* const member = group == nullptr ? nullptr : group->classic.find(request.member_id);
    if (member == nullptr || request.group_instance_id) {
      error = group == nullptr ? ErrorCode::unknown_member_id
                               : group->classic.check_member(request.member_id, request.group_instance_id);
    }
    if (error == ErrorCode::none && request.generation_id != group->classic.generation) error = ErrorCode::illegal_generation;
    if (error == ErrorCode::none) {
      renew_session(call.at, *group, *member);
      if (group->classic.state == ClassicState::preparing_rebalance) error = ErrorCode::rebalance_in_progress;
    }
  }
  protocol::HeartbeatResponse response;
  response.error_code = to_wire(error);
  reply(call.request, 0, response);
  return take();
}

// An instance may be removed by its id alone: by an administrator, who does not know the member (KIP-345).
GroupEffects GroupCoordinator::step(const GroupCall& call, const protocol::LeaveGroupRequest& request) {
  protocol::LeaveGroupResponse response;
  Group* const group = find(request.group_id);
  if (group == nullptr) {
    response.error_code = to_wire(ErrorCode::unknown_member_id);
    reply(call.request, 0, std::move(response));
    return take();
  }
  if (group->consumer) {
    leave_consumer_group(call, request, *group);
    return take();
  }
  ClassicGroup& classic = group->classic;
  bool any_member = false;
  for (const auto& leaving : request.members) {
    std::string id = leaving.member_id;
    ErrorCode error = ErrorCode::none;
    if (id.empty() && leaving.group_instance_id && classic.static_ids.contains(*leaving.group_instance_id)) {
      id = classic.static_ids.at(*leaving.group_instance_id);
    } else if (!classic.pending.contains(id)) {
      error = classic.check_member(id, leaving.group_instance_id);
    }
    any_member = any_member || (error == ErrorCode::none && classic.find(id) != nullptr);
    if (error == ErrorCode::none) remove_member(*group, id);
    response.members.push_back({leaving.member_id, leaving.group_instance_id, to_wire(error)});
  }
  if (any_member) {
    rebalance_or_complete(call.at, *group, "member-left");
  } else {
    maybe_complete_join(call.at, *group);  // who only had its id may have been waited for
  }
  reply(call.request, 0, std::move(response));
  forget_if_idle(request.group_id);
  return take();
}

}  // namespace squall::broker
