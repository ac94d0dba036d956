// KIP-848 groups, their classic members, and the conversion between the two group types.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "sim/components/groups/group_model.h"

namespace squall::components::groups_search {
namespace {

bool may_own_any(const std::optional<Names>& owned, const Names& partitions) {
  return std::ranges::any_of(partitions, [&](const std::string& one) { return !owned || owned->contains(one); });
}

// A returning instance inherits the assignment of its old member id.
Member& admit(Group& group, const std::string& id, const Request& request, bool may_replace) {
  const std::string holder = group.holder(request.instance);
  if (may_replace && !holder.empty()) {
    Member old = group.members.extract(holder).mapped();
    old.epoch = old.previous_epoch = 0;
    old.revoking.clear();
    old.awaits_release = false;
    for (auto& [partition, epoch] : old.owned_since) epoch = 0;
    old.rebalance_ends = old.sync_ends = never;
    group.members[id] = old;
  }
  Member& member = group.members[id];
  if (!request.instance.empty()) member.instance = request.instance;
  if (request.rebalance >= 0) member.rebalance = request.rebalance;
  member.client = request.client;
  member.protocols = request.protocols;
  return member;
}

bool all_classic(const Group& group) {
  return std::ranges::all_of(group.members, [](const auto& one) { return one.second.is_classic(); });
}

bool is_full(const Group& group, const Request& request, std::size_t size_max) {
  return group.members.size() >= size_max && !group.members.contains(request.member) && group.holder(request.instance).empty();
}

// Joins need the same order of members in every topic. Static members come first, by instance id, so a restart moves nothing.
bool has_ordered_ranges(const Group& group) {
  std::map<std::string, std::string> owners;
  for (const auto& [id, member] : group.members) {
    for (const std::string& partition : member.target) owners[partition] = member.instance.empty() ? id : member.instance;
  }
  std::set<std::pair<std::string, std::string>> order;
  for (const auto& [low, left] : owners) {
    for (const auto& [high, right] : owners) {
      if (low >= high || low[0] != high[0] || left == right) continue;
      if (order.contains({right, left}) || (right.starts_with('i') && right < left)) return false;
      order.emplace(left, right);
    }
  }
  return true;
}

// Every subscribed partition has one owner, which subscribes to it and has at most one more than any other subscriber.
// `range` counts each topic separately.
std::string check_target(const Group& group) {
  Names left = group.subscribed_partitions;
  std::map<std::string, std::int32_t> votes;
  for (const auto& [id, member] : group.members) {
    ++votes[member.assignor];
    for (const std::string& partition : member.target) {
      if (left.erase(partition) == 0 || !group.subscription(member).contains(topic_of(partition)))
        return fmt::format("{} must not be in the target of {}", partition, id);
      const auto counts = [&](const std::string& one) { return group.chosen.assignor != "range" || one[0] == partition[0]; };
      for (const auto& [other_id, other] : group.members) {
        if (std::ranges::count_if(member.target, counts) > std::ranges::count_if(other.target, counts) + 1 &&
            group.subscription(other).contains(topic_of(partition)))
          return fmt::format("unbalanced targets: {} has {}, and {} has {}", id, text(member.target), other_id,
                             text(other.target));
      }
    }
  }
  const std::int32_t lead = votes["range"] - votes["uniform"];
  if (group.chosen.assignor == "range" ? lead < 0 || votes["range"] == 0 : lead > 0) return "the assignor lost the vote";
  if (group.chosen.assignor == "range" && !has_ordered_ranges(group)) return "the ranges are not in the order of the members";
  return left.empty() ? "" : "no target has " + text(left);
}

}  // namespace

bool Membership::is_owned(const std::string& partition) const {
  return std::ranges::any_of(members, [&](const auto& one) {
    return one.second.assigned.contains(partition) || one.second.revoking.contains(partition);
  });
}

// Documented difference: a regular expression is resolved at once.
bool Model::refresh_topics(Group& group) const {
  group.regexes.clear();
  Names names;
  for (const auto& [id, member] : group.members) {
    if (!member.regex.empty()) group.regexes[member.regex] = matching(member.regex);
    if (!member.regex.empty()) group.regexes[member.regex].erase(denied_topic);
    names.merge(group.subscription(member));
  }
  const Names old_partitions = std::exchange(group.subscribed_partitions, partitions_of(names));
  return old_partitions != group.subscribed_partitions;
}

void Model::update_target(Group& group, bool must_bump, bool may_bump) {
  if (refresh_topics(group) || must_bump || (may_bump && group.chosen.epoch > group.epoch)) ++group.epoch;
  if (std::exchange(group.target_epoch, group.epoch) == group.epoch) return;
  std::set<Names> subscriptions;
  bool swaps = false;
  for (auto& [id, member] : group.members) {
    Names old = std::exchange(member.target, group.chosen.targets[id]);
    std::erase_if(old, [&](const std::string& one) { return !group.subscribed_partitions.contains(one); });
    swaps = swaps || (!std::ranges::includes(old, member.target) && !std::ranges::includes(member.target, old));
    subscriptions.insert(group.subscription(member));
  }
  illegal_choice = check_target(group);
  if (swaps && subscriptions.size() == 1 && group.chosen.assignor == "uniform")
    illegal_choice = "a member both loses and gains partitions, although all subscriptions are equal";
}

void Model::reconcile(Group& group, Member& member, const std::optional<Names>& owned) const {
  if (may_own_any(owned, member.revoking)) return;
  if (member.epoch == group.target_epoch && member.revoking.empty() && !member.awaits_release) return;
  const Member old = member;
  member.previous_epoch = member.epoch;
  member.awaits_release = false;
  member.revoking = member.assigned;
  std::erase_if(member.revoking, [&](const std::string& one) { return member.target.contains(one); });
  for (const std::string& one : member.revoking) member.assigned.erase(one);
  member.rebalance_ends = never;
  if (may_own_any(owned, member.revoking)) {
    if (!member.is_classic()) member.rebalance_ends = now + member.rebalance;
    if (!old.revoking.empty()) ++member.epoch;  // Squall: as in Kafka 3.9, a second revocation has its own epoch
    return;
  }
  member.revoking.clear();
  member.epoch = group.target_epoch;
  for (const std::string& one : member.target) {
    if (group.is_owned(one)) continue;
    member.assigned.insert(one);
    if (!old.revoking.contains(one)) member.owned_since[one] = member.epoch;  // Squall: nobody else had it
  }
  member.awaits_release = member.assigned != member.target;
  // Squall: a heartbeat without progress writes no record.
  if (member.epoch == old.epoch && member.assigned == old.assigned && old.revoking.empty())
    member.previous_epoch = old.previous_epoch;
}

Response Model::consumer_heartbeat(Group& group, const Request& request) {
  const bool joins = request.epoch == 0;
  if (request.epoch < -2 || (request.epoch == -2 && request.instance.empty())) return {Error::invalid_request};
  if (joins && (request.rebalance < 0 || request.owned != Names{} || (!request.topics && !request.regex)))
    return {Error::invalid_request};
  if (request.assignor == "unknown") return {Error::unsupported_assignor};
  if (request.regex == "[") return {Error::invalid_regular_expression};
  if (!group.is_consumer && !joins) return {Error::group_id_not_found};
  const bool can_upgrade = upgrades && group.type == "consumer" && group.members.size() <= consumer_size_max;
  if (group.phase != Phase::empty && !can_upgrade) return {Error::group_id_not_found};
  if (joins && is_full(group, request, consumer_size_max)) return {Error::group_max_size_reached};
  if (!group.is_consumer) upgrade(group);
  const std::string id = request.member.empty() ? request.new_member : request.member;
  const std::string holder = group.holder(request.instance);
  const bool is_released = !holder.empty() && (group.members.at(holder).epoch == -2 || group.members.at(holder).is_classic());
  if (joins) {
    // Squall: the holder itself may rejoin.
    if (!holder.empty() && holder != id && !is_released) return {Error::unreleased_instance_id};
  } else {
    if (const Error error = group.identify(request); error != Error::none) return {error};
    Member& member = group.members.at(id);
    if (request.epoch == -2) {
      member.epoch = -2;
      member.revoking.clear();
      member.rebalance_ends = never;
    }
    if (request.epoch == -1) fence(group, {id});
    if (request.epoch < 0) return {Error::none, fmt::format("{} epoch={}", id, request.epoch), "", true};
    const bool missed_response = request.epoch < member.epoch && request.epoch == member.previous_epoch && request.owned &&
                                 std::ranges::includes(member.assigned, *request.owned);
    if (request.epoch != member.epoch && !missed_response) return {Error::fenced_member_epoch};
  }
  const bool is_added = holder.empty() && !group.members.contains(id);
  Member& member = admit(group, id, request, joins && is_released);
  const Member old = member;
  member.topics = request.topics.value_or(member.topics);
  member.regex = request.regex.value_or(member.regex);
  if (!request.assignor.empty()) member.assignor = request.assignor;
  update_target(group, member.topics != old.topics || member.regex != old.regex, is_added || member.assignor != old.assignor);
  reconcile(group, member, request.owned);
  member.session = consumer_session(request.group);
  member.session_ends = now + member.session;
  member.connection = request.connection;
  Response response{Error::none, fmt::format("{} epoch={} interval={}", id, member.epoch, member.session / 9 / millisecond), "",
                    true};
  const bool is_full_request = request.rebalance >= 0 && (request.topics || request.regex) && request.owned;
  // Documented difference: a new connection also gets the assignment.
  const bool must_send = is_full_request || member.assigned != old.assigned || member.connection != old.connection;
  (must_send ? response.body : response.optional_suffix) += " " + text(member.assigned);
  return response;
}

Response Model::join_mixed(Group& group, const Request& request) {
  Membership others = group;  // Squall: a member may replace all its assignors
  others.members.erase(request.member);
  if (request.type != "consumer" ||
      std::ranges::none_of(request.protocols, [&](const auto& name) { return others.all_support(name); }))
    return {Error::inconsistent_group_protocol};
  if (is_full(group, request, consumer_size_max)) return {Error::group_max_size_reached};
  const bool is_first = request.member.empty();
  const std::string id = is_first ? request.new_member : request.member;
  if (is_first && request.instance.empty() && request.version >= 4) return {Error::member_id_required, id};
  // Squall: an evicted static member may rejoin with its old id, as a dynamic one may.
  if (!is_first && group.identify(request) == Error::fenced_instance_id) return {Error::fenced_instance_id};
  const bool is_added = group.holder(request.instance).empty() && !group.members.contains(id);
  Member& member = admit(group, id, request, is_first);
  const bool resubscribes = member.topics != request.topics || !member.regex.empty();
  member.topics = *request.topics;
  member.regex.clear();
  member.reported = *request.owned;
  member.session = request.session;
  const bool had_assignor = !std::exchange(member.assignor, "").empty();
  update_target(group, resubscribes, is_added || had_assignor);
  reconcile(group, member, with_ids(member.reported));
  member.session_ends = now + member.session;
  member.rebalance_ends = never;
  member.sync_ends = now + member.rebalance;
  return {Error::none, fmt::format("{} generation={} consumer/{} leader=", id, member.epoch, member.protocols[0]), "", true};
}

Response Model::sync_or_heartbeat_mixed(Group& group, const Request& request) {
  if (const Error error = group.identify(request); error != Error::none) return {error};
  Member& member = group.members.at(request.member);
  if (!member.is_classic()) return {Error::unknown_member_id};
  if (request.epoch != member.epoch) return {Error::illegal_generation};
  const auto must_rejoin = [&] {
    member.rebalance_ends = std::min(member.rebalance_ends, now + member.rebalance);
    return Response{Error::rebalance_in_progress};
  };
  if (request.api == Api::sync) {
    if (request.type != "consumer" || request.protocol != member.protocols[0]) return {Error::inconsistent_group_protocol};
    if (group.epoch > member.epoch && member.revoking.empty()) return must_rejoin();
    member.sync_ends = never;
    member.session_ends = now + member.session;
    return {Error::none, fmt::format("consumer/{} {}", request.protocol, text(without_ids(member.assigned))), "", true};
  }
  member.session_ends = now + member.session;
  // Squall: one released partition is enough. Kafka waits for all.
  const bool can_gain = std::ranges::any_of(member.target, [&](const auto& one) { return !group.is_owned(one); });
  if (member.epoch < group.epoch || !member.revoking.empty() || can_gain) return must_rejoin();
  if (all_classic(group)) update_target(group, false, false);  // documented difference
  return {};
}

// Documented difference: generations continue as epochs, also in an empty group.
void Model::upgrade(Group& group) {
  for (auto& [partition, offset] : group.offsets) offset.epoch_after_load = 0;
  Membership next;
  next.is_consumer = true;
  next.epoch = next.target_epoch = group.epoch;
  next.members = group.members;
  for (auto& [id, member] : next.members) {
    respond(member.join, {Error::rebalance_in_progress});
    respond(member.sync, {Error::rebalance_in_progress});
    member.epoch = member.previous_epoch = next.epoch;
    member.target = member.assigned = with_ids(member.assigned);
    for (const std::string& one : member.assigned) member.owned_since[one] = next.epoch;
    member.session_ends = now + member.session;
    member.is_new = member.owes_sync = false;
  }
  group.reset(next);
  group.stored.reset();
}

// Documented difference: the record has no leader, and a coordinator that loads it rebalances.
void Model::downgrade(Group& group) {
  Membership next;
  next.epoch = group.epoch;
  next.phase = Phase::stable;
  next.type = "consumer";
  next.protocol = group.vote();
  next.members = group.members;
  for (auto& [id, member] : next.members) {
    member.assigned = without_ids(member.assigned);  // Squall: Kafka stores the target
    member.revoking.clear();
    member.assignor.clear();
    member.awaits_release = false;
    member.session_ends = now + member.session;
    member.rebalance_ends = member.sync_ends = never;
  }
  group.reset(next);
  group.stored = next;
  rebalance(group);
}

void Model::fence(Group& group, const Names& ids) {
  if (ids.empty()) return;
  for (const std::string& id : ids) group.members.erase(id);
  if (downgrades && all_classic(group) && !group.members.empty() && group.members.size() <= classic_size_max)
    return downgrade(group);
  ++group.epoch;  // Squall: the next heartbeat refreshes the topics, which can cost another epoch
}

}  // namespace squall::components::groups_search
