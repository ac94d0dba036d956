// JoinGroup: who may come in, under which id, and who replaces whom (KIP-394, KIP-345, KIP-814).
#include <algorithm>

#include "broker/groups/core/group_coordinator.h"
#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/base/uuid.h"

namespace squall::broker {

using protocol::ErrorCode;
using protocol::JoinGroupRequest;
using protocol::JoinGroupResponse;

namespace {

// A time-out of nothing would have its timer go off for ever.
Duration timeout_of(std::int32_t ms) { return std::chrono::milliseconds{std::max(ms, 1)}; }

Duration rebalance_timeout_of(const JoinGroupRequest& request) {
  return timeout_of(request.rebalance_timeout_ms < 0 ? request.session_timeout_ms : request.rebalance_timeout_ms);
}

}  // namespace

GroupEffects GroupCoordinator::step(const GroupCall& call, const JoinGroupRequest& request) {
  const bool is_new = request.member_id.empty();
  if (const ErrorCode wrong = check_join(request); wrong != ErrorCode::none) {
    refuse_join(call.request, request.member_id, wrong);
    return take();
  }
  if (!can_store_empty_group(request)) {
    refuse_join(call.request, request.member_id, ErrorCode::unknown_server_error);
    return take();
  }
  if (const ErrorCode taken = claim_for_classic(request); taken != ErrorCode::none) {
    refuse_join(call.request, {}, taken);
    return take();
  }
  if (!is_new && find(request.group_id) == nullptr) {
    refuse_join(call.request, request.member_id, ErrorCode::unknown_member_id);
    return take();
  }
  if (Group* const known = find(request.group_id); known != nullptr && known->consumer) {
    if (known->has_members()) {
      const auto join = [&] { return join_consumer_group(call, request, *known); };
      if (const Verdict refused = all_or_nothing(*known, join)) {
        refuse_join(call.request, request.member_id, refused->error);
      }
      return take();
    }
    if (!is_new || request.protocol_type.empty() || request.protocols.empty()) {
      refuse_join(call.request, request.member_id,
                  is_new ? ErrorCode::inconsistent_group_protocol : ErrorCode::unknown_member_id);
      return take();
    }
    become_classic(*known);
  }
  Group& group = group_named(request.group_id);
  if (!has_room(group.classic, request.member_id)) {
    reached<"groups: a group has as many members as it may have">();
    remove_member(group, request.member_id);
    refuse_join(call.request, {}, ErrorCode::group_max_size_reached);
    maybe_complete_join(call.at, group);
  } else if (!group.classic.supports(request.protocol_type, request.protocols)) {
    refuse_join(call.request, request.member_id, ErrorCode::inconsistent_group_protocol);
  } else if (is_new) {
    join_new(call, request, group);
  } else {
    join_again(call, request, group);
  }
  forget_if_idle(request.group_id);
  return take();
}

ErrorCode GroupCoordinator::check_join(const JoinGroupRequest& request) const {
  if (request.group_id.empty()) return ErrorCode::invalid_group_id;
  const Duration session = std::chrono::milliseconds{request.session_timeout_ms};
  const bool allowed = session >= config_.min_session_timeout && session <= config_.max_session_timeout;
  return allowed ? ErrorCode::none : ErrorCode::invalid_session_timeout;
}

// The last member may leave by a timeout, when no request can get the error.
bool GroupCoordinator::can_store_empty_group(const JoinGroupRequest& request) {
  protocol::GroupMetadataValue empty = record_of({}, 0);
  empty.protocol_type = request.protocol_type;
  if (!encode(protocol::GroupMetadataKey{request.group_id}, group_metadata_version, empty)) return false;
  effects_.records.pop_back();
  return true;
}

// While members join again, the first ones fill the group: so it shrinks if group.max.size was made smaller.
bool GroupCoordinator::has_room(const ClassicGroup& group, std::string_view member) const {
  const ClassicMember* const known = group.find(member);
  switch (group.state) {
    case ClassicState::empty: return true;
    case ClassicState::preparing_rebalance: return (known != nullptr && known->join) || group.joining() < config_.max_size;
    case ClassicState::completing_rebalance:
    case ClassicState::stable: return known != nullptr || group.members.size() < config_.max_size;
  }
  return false;
}

void GroupCoordinator::refuse_join(GroupRequestId request, std::string_view member, ErrorCode error) {
  JoinGroupResponse response;
  response.error_code = to_wire(error);
  response.generation_id = -1;
  response.member_id = member;
  reply(request, 0, std::move(response));
}

// No longer than a string can be: it stands in keys.
std::string GroupCoordinator::new_member_id(std::string_view prefix) {
  const std::string id = "-" + Uuid::random(random_).to_string();
  return std::string{prefix.substr(0, protocol::string_bytes_max - id.size())} + id;
}

void GroupCoordinator::join_new(const GroupCall& call, const JoinGroupRequest& request, Group& group) {
  const std::string id =
      new_member_id(request.group_instance_id ? std::string_view{*request.group_instance_id} : call.client_id);
  if (request.group_instance_id) {
    if (group.classic.static_ids.contains(*request.group_instance_id)) return replace_static(call, request, group, id);
    return add_member(call, request, group, id);
  }
  // KIP-394: who never hears of its id would be a member that nobody misses for long. So it gets the id, and joins with it.
  constexpr std::int16_t first_that_comes_back = 4;
  if (call.version < first_that_comes_back) return add_member(call, request, group, id);
  const Instant until = call.at.now + timeout_of(request.session_timeout_ms);
  group.classic.pending.emplace(id, until);
  arm(group, until);
  refuse_join(call.request, id, ErrorCode::member_id_required);
}

void GroupCoordinator::join_again(const GroupCall& call, const JoinGroupRequest& request, Group& group) {
  ClassicGroup& classic = group.classic;
  if (const auto waiting = classic.pending.find(request.member_id); waiting != classic.pending.end()) {
    if (request.group_instance_id) return refuse_join(call.request, request.member_id, ErrorCode::unknown_member_id);
    classic.pending.erase(waiting);
    return add_member(call, request, group, request.member_id);
  }
  const ErrorCode wrong = classic.check_member(request.member_id, request.group_instance_id);
  if (wrong != ErrorCode::none) return refuse_join(call.request, request.member_id, wrong);
  ClassicMember& member = *classic.find(request.member_id);
  const bool same = member.protocols == request.protocols;
  switch (classic.state) {
    case ClassicState::empty: break;
    case ClassicState::completing_rebalance:
      // The answer did not reach it.
      if (same) {
        reached<"groups: a member joins again, for the answer was lost">();
        return reply_joined(call.request, group, member, classic.is_leader(member.id));
      }
      break;
    case ClassicState::stable:
      // A leader that comes again wants another assignment: it may have seen new partitions.
      if (same && !classic.is_leader(member.id)) return reply_joined(call.request, group, member, false);
      break;
    case ClassicState::preparing_rebalance: break;
  }
  const std::string_view reason = same ? "leader-rejoined" : "member-changed";
  update_member(call, request, member);
  rebalance_or_complete(call.at, group, reason);
}

void GroupCoordinator::add_member(const GroupCall& call, const JoinGroupRequest& request, Group& group, const std::string& id) {
  SQUALL_ASSERT(!request.group_instance_id || !group.classic.static_ids.contains(*request.group_instance_id),
                "a known instance replaces its member instead of adding one");
  SQUALL_ASSERT(!group.consumer, "a group has one protocol");
  ClassicGroup& classic = group.classic;
  if (classic.members.empty()) classic.protocol_type = request.protocol_type;
  if (classic.initial) classic.initial->came = true;
  ClassicMember newcomer;
  newcomer.id = id;
  newcomer.instance_id = request.group_instance_id;
  newcomer.client_id = call.client_id;
  newcomer.client_host = call.client_host;
  newcomer.is_new = true;
  ClassicMember& member = classic.add(std::move(newcomer));
  update_member(call, request, member);
  // Its connection hears nothing while the JoinGroup waits, so nobody knows whether it is still there: for so long it is
  // believed.
  constexpr Duration believed = std::chrono::minutes{5};
  member.session_ends = call.at.now + believed;
  arm(group, member.session_ends);
  rebalance_or_complete(call.at, group, "member-joined");
}

void GroupCoordinator::update_member(const GroupCall& call, const JoinGroupRequest& request, ClassicMember& member) {
  if (member.join) refuse_join(*member.join, member.id, ErrorCode::rebalance_in_progress);  // the same client, once more
  member.join = call.request;
  member.protocols = request.protocols;
  member.session_timeout = timeout_of(request.session_timeout_ms);
  member.rebalance_timeout = rebalance_timeout_of(request);
}

// KIP-345: an instance is back, as another member. If the group goes on with the same protocol it gets what it had, and nobody
// else notices; the log learns of its new id, so that the old one stays fenced.
void GroupCoordinator::replace_static(const GroupCall& call, const JoinGroupRequest& request, Group& group,
                                      const std::string& id) {
  ClassicGroup& classic = group.classic;
  const std::string old_id = classic.static_ids.at(*request.group_instance_id);
  const bool led = classic.is_leader(old_id);
  const std::optional<std::string> leader_before = classic.leader;
  ClassicMember member = *classic.find(old_id);
  if (member.join) refuse_join(*std::exchange(member.join, std::nullopt), old_id, ErrorCode::fenced_instance_id);
  if (member.sync) {
    reached<"groups: an instance is replaced while it waits for its assignment">();
    protocol::SyncGroupResponse fenced;
    fenced.error_code = to_wire(ErrorCode::fenced_instance_id);
    reply(*std::exchange(member.sync, std::nullopt), 0, std::move(fenced));
  }
  member.id = id;
  member.is_new = false;  // its session must not run while its JoinGroup waits
  classic.remove(old_id);
  ClassicMember& back = classic.add(std::move(member));
  if (led) classic.leader = id;
  update_member(call, request, back);
  renew_session(call.at, group, back);
  if (classic.state == ClassicState::preparing_rebalance) return maybe_complete_join(call.at, group);
  if (classic.state == ClassicState::completing_rebalance || classic.select_protocol() != classic.protocol) {
    return prepare_rebalance(call.at, group, "static-member-changed");
  }
  SQUALL_ASSERT(classic.state == ClassicState::stable && classic.assigned, "only a stable group skips the rebalance");
  back.join.reset();
  if (!write(protocol::GroupMetadataKey{group.id}, group_metadata_version, record_of(classic, classic.state_since_ms))) {
    return refuse_join(call.request, id, ErrorCode::unknown_server_error);
  }
  // KIP-814: a leader that is back learns that there is nothing to assign. Older ones are told that somebody else leads, or
  // they would assign.
  constexpr std::int16_t first_that_skips = 9;
  if (call.version >= first_that_skips) {
    const bool leads = classic.is_leader(id);
    return reply_joined(call.request, group, back, leads, leads);
  }
  reply_joined(call.request, group, back, false);
  std::get<JoinGroupResponse>(effects_.replies.back().answer).leader = leader_before.value_or("");
}

void GroupCoordinator::reply_joined(GroupRequestId request, const Group& group, const ClassicMember& member, bool with_members,
                                    bool skip_assignment) {
  const ClassicGroup& classic = group.classic;
  JoinGroupResponse response;
  SQUALL_ASSERT(classic.state == ClassicState::completing_rebalance || classic.state == ClassicState::stable,
                "JoinGroup succeeds only after the join phase");
  SQUALL_ASSERT(!with_members || classic.is_leader(member.id), "only the leader gets the member list");
  SQUALL_ASSERT(!skip_assignment || classic.assigned, "the leader skips only an assignment that exists");
  SQUALL_ASSERT(!member.join, "a JoinGroup request gets one response");
  response.generation_id = classic.generation;
  response.protocol_type = classic.protocol_type;
  response.protocol_name = classic.protocol;
  response.leader = classic.leader.value_or("");
  response.skip_assignment = skip_assignment;
  response.member_id = member.id;
  if (with_members) {
    for (const auto& [id, one] : classic.members) {
      const ByteBuffer* const metadata = one.metadata(classic.protocol.value_or(""));
      response.members.push_back({id, one.instance_id, metadata == nullptr ? ByteBuffer{} : *metadata});
    }
  }
  reply(request, group.written, std::move(response));
}

}  // namespace squall::broker
