// The classic rebalance protocol, with KIP-134, KIP-345, KIP-389, KIP-394 and KIP-814.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "sim/components/groups/group_model.h"

namespace squall::components::groups_search {
namespace {

Response joined(const Group& group, const std::string& id, const std::string& leader, bool skips_assignment = false) {
  std::string body = fmt::format("{} generation={} {}/{} leader={}", id, group.epoch, group.type, group.protocol, leader);
  for (const auto& [name, member] : group.members) {
    if (id == leader)
      body += fmt::format(" {}({}):{}{}{}", name, member.instance, group.protocol, text(member.topics), text(member.reported));
  }
  return {Error::none, body + (skips_assignment ? " skip_assignment" : "")};
}

std::size_t joining(const Group& group) {
  std::size_t count = 0;
  for (const auto& [id, member] : group.members) count += member.join != 0 ? 1U : 0U;
  return count;
}

}  // namespace

bool Membership::all_support(const std::string& name) const {
  return std::ranges::all_of(
      members, [&](const auto& one) { return !one.second.is_classic() || std::ranges::count(one.second.protocols, name) > 0; });
}

// Documented difference: the name decides a tie.
std::string Membership::vote() const {
  std::map<std::string, std::int32_t> votes{{"", 0}};
  for (const auto& [id, member] : members) {
    const auto first = std::ranges::find_if(member.protocols, [&](const std::string& name) { return all_support(name); });
    if (first != member.protocols.end()) ++votes[*first];
  }
  return std::ranges::max_element(votes, {}, [](const auto& one) { return one.second; })->first;
}

Micros Membership::rebalance_timeout() const {
  Micros longest = 0;
  for (const auto& [id, member] : members) longest = std::max(longest, member.rebalance);
  return longest;
}

void Model::respond(std::uint64_t& request, Response response) {
  if (request != 0) responses[std::exchange(request, 0)] = std::move(response);
}

void Model::remove(Group& group, const std::string& id) {
  if (group.pending.erase(id) > 0 || !group.members.contains(id)) return;
  respond(group.members.at(id).join, {Error::unknown_member_id});
  respond(group.members.at(id).sync, {Error::unknown_member_id});
  group.members.erase(id);
}

void Model::join(Group& group, const Request& request) {
  std::uint64_t call = request.id;
  if (request.session < session_min || request.session > session_max) return respond(call, {Error::invalid_session_timeout});
  if (group.is_consumer && !group.members.empty()) return respond(call, join_mixed(group, request));
  if (!request.member.empty() && (group.is_consumer || !group.exists())) return respond(call, {Error::unknown_member_id});
  if (group.is_consumer) {
    Membership next;
    next.epoch = group.epoch;
    group.reset(next);
  }
  const auto known = group.members.find(request.member);
  const bool is_preparing = group.phase == Phase::preparing;
  const bool is_counted = known != group.members.end() && (!is_preparing || known->second.join != 0);
  if (!is_counted && (is_preparing ? joining(group) : group.members.size()) >= classic_size_max) {
    remove(group, request.member);
    if (is_preparing) rebalance(group);
    return respond(call, {Error::group_max_size_reached});
  }
  const bool shares_protocol =
      std::ranges::any_of(request.protocols, [&](const auto& name) { return group.all_support(name); });
  if (!shares_protocol || (group.phase != Phase::empty && request.type != group.type))
    return respond(call, {Error::inconsistent_group_protocol});
  if (request.member.empty()) {
    if (!request.instance.empty() || request.version < 4) return join_member(group, request, request.new_member);
    group.pending[request.new_member] = now + request.session;
    return respond(call, {Error::member_id_required, request.new_member});
  }
  if (group.pending.erase(request.member) > 0) return join_member(group, request, request.member);
  if (const Error error = group.identify(request); error != Error::none) return respond(call, {error});
  const Member& member = known->second;
  const bool is_same =
      member.protocols == request.protocols && member.topics == request.topics && member.reported == request.owned;
  if (is_same && (group.phase == Phase::completing || (group.phase == Phase::stable && group.leader != request.member)))
    return respond(call, joined(group, request.member, group.leader));
  join_member(group, request, request.member);
}

void Model::join_member(Group& group, const Request& request, const std::string& id) {
  const std::string replaced = request.member.empty() ? group.holder(request.instance) : "";
  const std::string old_leader = group.leader;
  const bool is_added = !group.members.contains(id);
  if (group.members.empty()) group.type = request.type;
  Member& member = group.members[id];
  if (!replaced.empty()) {
    member = group.members.extract(replaced).mapped();
    respond(member.join, {Error::fenced_instance_id});
    respond(member.sync, {Error::fenced_instance_id});
    member.session_ends = now + request.session;
    member.is_new = false;
    if (group.leader == replaced) group.leader = id;
  } else if (is_added) {
    member.instance = request.instance;
    member.client = request.client;
    member.is_new = group.has_newcomer = true;
    member.session_ends = now + 300 * second;
  }
  respond(member.join, {Error::rebalance_in_progress});  // documented difference: Kafka never responds
  member.join = request.id;
  member.protocols = request.protocols;
  member.topics = *request.topics;
  member.reported = *request.owned;
  member.session = request.session;
  member.rebalance = request.rebalance;
  if (replaced.empty() || group.phase != Phase::stable || group.vote() != group.protocol) return rebalance(group);
  Response response =
      request.version >= 9 ? joined(group, id, group.leader, group.leader == id) : joined(group, id, old_leader);
  response.needs_commit = true;
  respond(member.join, response);
  group.stored = group;
}

void Model::rebalance(Group& group) {
  if (group.phase == Phase::completing) finish_syncs(group, Error::rebalance_in_progress);
  if (group.phase == Phase::empty) {
    group.initial_delay_left = std::max<Micros>(group.rebalance_timeout() - initial_delay, 0);
    group.has_newcomer = false;
    group.empty_since = now;
    group.join_ends = now + initial_delay;
  } else if (group.phase != Phase::preparing) {
    group.join_ends = now + group.rebalance_timeout();
  }
  group.phase = Phase::preparing;
  group.sync_ends = never;
  if (!group.initial_delay_left && group.pending.empty() && joining(group) == group.members.size()) complete_join(group);
}

void Model::complete_join(Group& group) {
  std::erase_if(group.members, [](const auto& one) { return one.second.join == 0 && one.second.instance.empty(); });
  group.initial_delay_left.reset();
  group.join_ends = now + group.rebalance_timeout();
  if (!group.members.empty() && joining(group) == 0) return;
  group.join_ends = never;
  group.lacks_assignment = !group.members.empty();
  if (group.members.empty()) group.phase = Phase::empty;
  if (group.members.empty() && group.epoch == 0 && !group.stored) return;  // Squall: no record before the first generation
  ++group.epoch;
  group.protocol = group.vote();
  if (group.members.empty()) {
    group.empty_since = now;
    group.stored = group;
    return;
  }
  const auto has_joined = [&](const std::string& id) { return group.members.contains(id) && group.members.at(id).join != 0; };
  if (!has_joined(group.leader)) group.leader = group.chosen.leader;
  if (!has_joined(group.leader)) illegal_choice = fmt::format("the leader '{}' has not joined", group.leader);
  group.phase = Phase::completing;
  group.sync_ends = now + group.rebalance_timeout();
  for (auto& [id, member] : group.members) {
    respond(member.join, joined(group, id, group.leader));
    member.session_ends = now + member.session;
    member.is_new = false;
    member.owes_sync = true;
  }
}

void Model::finish_syncs(Group& group, Error error) {
  for (auto& [id, member] : group.members) {
    if (member.sync == 0) continue;
    if (group.phase == Phase::completing) member.session_ends = now + member.session;
    const std::string body = fmt::format("{}/{} {}", group.type, group.protocol, text(member.assigned));
    respond(member.sync, error == Error::none ? Response{error, body, "", true} : Response{error});
  }
}

void Model::sync(Group& group, const Request& request) {
  std::uint64_t call = request.id;
  if (const Error error = group.identify(request); error != Error::none) return respond(call, {error});
  if (request.epoch != group.epoch) return respond(call, {Error::illegal_generation});
  if (group.phase == Phase::preparing) return respond(call, {Error::rebalance_in_progress});
  if (request.type != group.type || request.protocol != group.protocol)
    return respond(call, {Error::inconsistent_group_protocol});

  Member& sender = group.members.at(request.member);
  respond(sender.sync, {Error::rebalance_in_progress});
  sender.sync = call;
  sender.owes_sync = false;
  if (group.phase == Phase::stable) return finish_syncs(group, Error::none);
  if (request.member != group.leader) return;
  if (request.oversized) {
    finish_syncs(group, Error::unknown_server_error);
    return rebalance(group);
  }
  for (auto& [id, member] : group.members)
    member.assigned = request.assignments.contains(id) ? request.assignments.at(id) : Names{};
  finish_syncs(group, Error::none);
  group.phase = Phase::stable;
  group.lacks_assignment = false;
  group.stored = group;
}

Error Model::heartbeat(Group& group, const Request& request) const {
  if (const Error error = group.identify(request); error != Error::none) return error;
  if (request.epoch != group.epoch) return Error::illegal_generation;
  Member& member = group.members.at(request.member);
  member.session_ends = now + member.session;
  return group.phase == Phase::preparing ? Error::rebalance_in_progress : Error::none;
}

Response Model::leave(Group& group, const Request& request) {
  if (!group.exists()) return {Error::unknown_member_id};
  std::vector<Request> entries{request};
  if (request.member.empty()) entries[0].member = group.holder(request.instance);
  if (!request.second_member.empty()) entries.emplace_back().member = request.second_member;
  Response response;
  Names leaving;
  for (const Request& entry : entries) {
    const Error error = group.pending.contains(entry.member) ? Error::none : group.identify(entry);
    response.body += fmt::format("[{}]", to_string(error));
    if (error != Error::none) continue;
    if (group.members.contains(entry.member)) leaving.insert(entry.member);  // Squall: a pending id starts no rebalance
    if (!group.is_consumer) remove(group, entry.member);
  }
  if (group.is_consumer)
    fence(group, leaving);
  else if (!leaving.empty() || group.phase == Phase::preparing)
    rebalance(group);
  return response;
}

void Model::classic_timers(Group& group) {
  const bool lost_pending = std::erase_if(group.pending, [&](const auto& one) { return one.second <= now; }) > 0;
  Names expired;
  for (const auto& [id, member] : group.members) {
    if (member.deadline() <= now) expired.insert(id);
  }
  const bool sync_times_out = expired.empty() && group.sync_ends <= now;  // a rebalance cancels this timer
  for (const auto& [id, member] : group.members) {
    if (sync_times_out && member.owes_sync) expired.insert(id);
  }
  if (group.sync_ends <= now) group.sync_ends = never;
  for (const std::string& id : expired) remove(group, id);
  if (!expired.empty() || (lost_pending && group.phase == Phase::preparing)) rebalance(group);
  if (group.join_ends > now) return;
  if (group.initial_delay_left.value_or(0) == 0 || !std::exchange(group.has_newcomer, false)) return complete_join(group);
  const Micros delay = std::min(initial_delay, *group.initial_delay_left);
  group.join_ends = now + delay;
  *group.initial_delay_left -= delay;
}

}  // namespace squall::components::groups_search
