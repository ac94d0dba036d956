// The rules that both group types share: offsets (KIP-211, KIP-447, KIP-496, KIP-1251), descriptions and failover.
#include "sim/components/groups/group_model.h"

#include <fmt/format.h>

#include <algorithm>

namespace squall::components::groups_search {
namespace {

Error wrong_epoch(const Member& member) { return member.is_classic() ? Error::illegal_generation : Error::stale_member_epoch; }

Response fetch(const Group& group, const Request& request) {
  if (group.is_consumer && ((!request.member.empty() && !group.members.empty()) || request.epoch >= 0)) {
    const auto member = group.members.find(request.member);
    if (member == group.members.end()) return {Error::unknown_member_id};
    if (member->second.epoch != request.epoch) return {wrong_epoch(member->second)};
  }
  Names partitions = request.partitions;
  for (const auto& [partition, offset] : group.offsets) {
    if (request.partitions.empty()) partitions.insert(partition);
  }
  Names results;
  for (const std::string& one : partitions) {
    const bool is_unstable = request.require_stable && group.transactional.contains(one);
    results.insert(one + "=" +
                   (is_unstable                   ? "-1/-1/UNSTABLE_OFFSET_COMMIT"
                    : group.offsets.contains(one) ? group.offsets.at(one).value
                                                  : "-1/-1/"));
  }
  return {Error::none, text(results), "", true};
}

Response delete_offsets(Group& group, const Request& request) {
  if (!group.exists()) return {Error::group_id_not_found};
  if (group.phase != Phase::empty && group.type != "consumer") return {Error::non_empty_group};
  Names results;
  for (const std::string& one : request.partitions) {
    const bool is_in_use = group.subscribes(topic_of(one));
    results.insert(one + (is_in_use ? "=GROUP_SUBSCRIBED_TO_TOPIC" : "=NONE"));
    if (is_in_use) continue;
    group.offsets.erase(one);
    group.transactional.erase(one);
  }
  return {Error::none, text(results), "", text(results).contains("NONE")};
}

Response delete_group(Group& group) {
  if (!group.exists()) return {Error::group_id_not_found};
  if (group.phase != Phase::empty || !group.members.empty()) return {Error::non_empty_group};
  if (group.stored || group.is_consumer) group = {};  // Squall: without a record, pending member ids stay valid
  group.offsets.clear();
  group.transactional.clear();
  return {.needs_commit = true};
}

void end_transaction(Group& group, const Request& marker) {
  for (auto& [partition, producers] : group.transactional) {
    const auto pending = producers.extract(marker.producer);
    if (pending && marker.commits && group.offsets[partition].request < pending.mapped().request)
      group.offsets[partition] = pending.mapped();
  }
  std::erase_if(group.transactional, [](const auto& one) { return one.second.empty(); });
}

}  // namespace

std::string text(const Names& names) {
  std::string list = "[";
  for (const std::string& name : names) list.append(list.size() > 1 ? " " : "").append(name);
  return list + "]";
}

Micros Member::deadline() const {
  return !is_new && (join != 0 || sync != 0) ? never : std::min({session_ends, rebalance_ends, sync_ends});
}

Micros Membership::deadline() const {
  Micros first = std::min(join_ends, sync_ends);
  for (const auto& [id, member] : members) first = std::min(first, member.deadline());
  for (const auto& [id, ends] : pending) first = std::min(first, ends);
  return first;
}

std::string Membership::holder(const std::string& instance) const {
  for (const auto& [id, member] : members) {
    if (!instance.empty() && member.instance == instance) return id;
  }
  return "";
}

Error Membership::identify(const Request& request) const {
  const std::string id = request.instance.empty() ? request.member : holder(request.instance);
  if (!members.contains(id)) return Error::unknown_member_id;
  return id == request.member ? Error::none : Error::fenced_instance_id;
}

Names Membership::subscription(const Member& member) const {
  Names names = member.topics;
  if (regexes.contains(member.regex)) names.merge(Names{regexes.at(member.regex)});
  return names;
}

bool Membership::subscribes(const std::string& topic) const {
  return std::ranges::any_of(members, [&](const auto& one) {
    return (!is_consumer && !all_support(protocol)) || subscription(one.second).contains(topic);
  });
}

std::string Membership::state() const {
  if (phase == Phase::preparing) return "PreparingRebalance";
  if (phase == Phase::completing) return "CompletingRebalance";
  if (members.empty()) return "Empty";
  if (is_consumer && target_epoch < epoch) return "Assigning";
  for (const auto& [id, member] : members) {
    if (is_consumer && (member.epoch != epoch || member.awaits_release || !member.revoking.empty())) return "Reconciling";
  }
  return "Stable";
}

Names Model::matching(const std::string& regex) const {
  Names names;
  for (const auto& [name, topic] : topics) {
    if (regex.contains(name)) names.insert(name);
  }
  return names;
}

Names Model::partitions_of(const Names& names) const {
  Names all;
  for (const auto& [name, topic] : topics) {
    for (std::int32_t at = 0; at < topic.partitions && names.contains(name); ++at)
      all.insert(fmt::format("{}-{}#{}", name, at, topic.id));
  }
  return all;
}

Names Model::with_ids(const Names& partitions) const {
  Names all;
  for (const std::string& one : partitions) {
    if (const auto topic = topics.find(topic_of(one)); topic != topics.end())
      all.insert(one + "#" + std::to_string(topic->second.id));
  }
  return all;
}

Names Model::without_ids(const Names& partitions) const {
  Names all;
  for (const std::string& one : partitions) {
    const auto topic = topics.find(topic_of(one));
    if (topic != topics.end() && one.substr(4) == std::to_string(topic->second.id)) all.insert(without_id(one));
  }
  return all;
}

std::string Model::describe(const Group& group) const {
  if (!group.exists()) return "Dead";
  Names members;
  for (const auto& [id, member] : group.members) {
    std::string line = fmt::format("{}({}) {} ", id, member.instance, member.client);
    if (group.is_consumer)
      line += fmt::format("classic={} epoch={} {}{} has={} target={}", member.is_classic(), member.epoch, text(member.topics),
                          member.regex, text(member.assigned), text(member.target));
    if (group.phase == Phase::stable)
      line += group.protocol + text(member.topics) + text(member.reported) + text(member.assigned);
    members.insert(line);
  }
  if (group.is_consumer)
    return fmt::format("{} epoch={} target_epoch={} {}", group.state(), group.epoch, group.target_epoch, text(members));
  return fmt::format("{} {}/{} {}", group.state(), group.type, group.phase == Phase::stable ? group.protocol : "",
                     text(members));
}

Error Model::check_commit(const Group& group, const Request& request) const {
  const bool is_transactional = request.producer != 0;
  const bool has_new_errors = request.version >= (is_transactional ? 6 : 9);
  if (request.epoch < 0 && group.members.empty() && group.phase == Phase::empty) return Error::none;
  if (!group.exists()) return has_new_errors ? Error::group_id_not_found : Error::illegal_generation;
  if (is_transactional && request.epoch < 0 && request.member.empty() && request.instance.empty()) return Error::none;
  if (!group.is_consumer) {
    if (const Error error = group.identify(request); error != Error::none) return error;
    if (request.epoch != group.epoch) return Error::illegal_generation;
    // Squall: this also holds if the next rebalance starts before the leader's SyncGroup.
    return !is_transactional && group.lacks_assignment ? Error::rebalance_in_progress : Error::none;
  }
  if (!group.members.contains(request.member)) return Error::unknown_member_id;
  const Member& member = group.members.at(request.member);
  if (!is_transactional && !member.is_classic() && !has_new_errors) return Error::unsupported_version;
  if (request.epoch == member.epoch) return Error::none;
  // Documented differences: OffsetCommit needs a classic member's current epoch, and never overwrites a later epoch's commit.
  // Squall: after a load or a static member's return, ownership may count from a later epoch. The client then retries.
  bool may_reject = group.was_loaded;
  for (const auto& [partition, epoch] : member.owned_since) may_reject = may_reject || epoch == 0;
  const bool is_eligible = (is_transactional || !member.is_classic()) && (!may_reject || group.chosen.accepts_commit);
  const auto is_still_owned = [&](const std::string& one) {
    const auto last = group.offsets.find(without_id(one));
    return (member.assigned.contains(one) || member.revoking.contains(one)) && member.owned_since.at(one) <= request.epoch &&
           (last == group.offsets.end() || last->second.epoch <= request.epoch);
  };
  if (request.epoch < member.epoch && is_eligible && std::ranges::all_of(with_ids(request.partitions), is_still_owned))
    return Error::none;
  return has_new_errors ? wrong_epoch(member) : Error::illegal_generation;
}

Response Model::commit(Group& group, const Request& request) {
  if (const Error error = check_commit(group, request); error != Error::none) return {error};
  if (request.producer == 0 && group.phase != Phase::empty) heartbeat(group, request);
  if (request.metadata.size() > metadata_bytes_max) return {Error::offset_metadata_too_large};
  const bool has_expiry = request.retention >= 0;  // such versions have no leader epoch
  const std::int32_t epoch = group.is_consumer ? request.epoch : 0;
  const StoredOffset offset{fmt::format("{}/{}/{}", request.offset, has_expiry ? -1 : request.offset % 7, request.metadata),
                            request.id, now, has_expiry ? now + request.retention : never, epoch};
  for (const std::string& one : request.partitions)
    (request.producer != 0 ? group.transactional[one][request.producer] : group.offsets[one]) = offset;
  // The log does not have a commit's epoch. It implies a lower bound if the committer owns the partition.
  for (const std::string& one : with_ids(request.partitions)) {
    if (request.producer == 0 && epoch > 0 && group.members.at(request.member).assigned.contains(one))
      group.offsets.at(without_id(one)).epoch_after_load = epoch;
  }
  return {.needs_commit = true};
}

void Model::apply(const Request& request) {
  Group& group = groups.at(request.group);
  std::uint64_t call = request.id;
  if (!group.exists()) group.reset();
  switch (request.api) {
    case Api::join: return join(group, request);
    case Api::sync: return group.is_consumer ? respond(call, sync_or_heartbeat_mixed(group, request)) : sync(group, request);
    case Api::heartbeat:
      return respond(call, group.is_consumer ? sync_or_heartbeat_mixed(group, request) : Response{heartbeat(group, request)});
    case Api::leave: return respond(call, leave(group, request));
    case Api::consumer_heartbeat: return respond(call, consumer_heartbeat(group, request));
    case Api::commit: return respond(call, commit(group, request));
    case Api::fetch: return respond(call, fetch(group, request));
    case Api::delete_offsets: return respond(call, delete_offsets(group, request));
    case Api::delete_group: return respond(call, delete_group(group));
    case Api::marker:
      for (auto& [id, each] : groups) end_transaction(each, request);
      return respond(call, {.needs_commit = true});
  }
}

void Model::drop_offsets(const std::string& topic) {
  const auto matches = [&](const auto& one) { return topic_of(one.first) == topic; };
  for (auto& [id, group] : groups) {
    std::erase_if(group.offsets, matches);
    std::erase_if(group.transactional, matches);
  }
}

void Model::expire_offsets(Group& group) const {
  if (group.phase != Phase::empty && (group.phase != Phase::stable || group.type != "consumer")) return;
  std::erase_if(group.offsets, [&](const auto& one) {
    const StoredOffset& offset = one.second;
    const Micros since = group.phase == Phase::empty && !group.type.empty() ? group.empty_since : offset.committed;
    const Micros ends = offset.expires != never ? offset.expires : since + retention;
    return ends / millisecond <= now / millisecond && !group.subscribes(topic_of(one.first)) &&
           !group.transactional.contains(one.first);
  });
  if (group.offsets.empty() && group.transactional.empty() && group.pending.empty()) delete_group(group);
}

Micros Model::member_deadline() const {
  Micros first = never;
  for (const auto& [id, group] : groups) first = std::min(first, group.deadline());
  return first;
}

void Model::run_timers() {
  for (auto& [name, group] : groups) {
    Names expired;
    for (const auto& [id, member] : group.members) {
      if (group.is_consumer && member.deadline() <= now) expired.insert(id);
    }
    fence(group, expired);
    if (!group.is_consumer && group.deadline() <= now) classic_timers(group);
    if (retention_check <= now) expire_offsets(group);
  }
  if (retention_check <= now) retention_check = now + retention_interval;
}

// Documented difference: an outage of the coordinator evicts no member.
void Model::resume() {
  for (auto& [name, group] : groups) {
    if (!group.initial_delay_left) group.join_ends = std::max(group.join_ends, now + group.rebalance_timeout());
    group.sync_ends = std::max(group.sync_ends, now + group.rebalance_timeout());
    for (auto& [id, member] : group.members) {
      if (!member.is_classic()) member.session = consumer_session(name);
      if (!member.is_new) member.session_ends = now + member.session;
      member.rebalance_ends = std::max(member.rebalance_ends, now + member.rebalance);
      member.sync_ends = std::max(member.sync_ends, now + member.rebalance);
      if (!member.revoking.empty() && !member.is_classic()) member.rebalance_ends = now + member.rebalance;
    }
  }
}

void Model::fail_over() {
  retention_check = now + retention_interval;
  for (auto& [name, group] : groups) {
    if (!group.is_consumer) group.reset(group.stored.value_or(Membership{}));
    group.pending.clear();
    group.sync_ends = never;
    for (auto& [id, member] : group.members) {
      if (!group.is_consumer) member.protocols = {group.protocol};
      member.rebalance_ends = member.sync_ends = never;
      member.connection = 0;
      member.owes_sync = false;
    }
    for (auto& [partition, offset] : group.offsets) offset.epoch = offset.epoch_after_load;
    for (auto& [partition, producers] : group.transactional) {
      for (auto& [producer, offset] : producers) offset.epoch = 0;
    }
    group.was_loaded = true;
    // An upgrade can leave targets that nobody subscribes to, and the load may replace them.
    if (group.is_consumer && group.subscribed_partitions.empty() && group.chosen.epoch > group.epoch) ++group.epoch;
    if (group.phase == Phase::stable && (group.leader.empty() || group.members.size() > classic_size_max)) rebalance(group);
  }
  resume();
}

}  // namespace squall::components::groups_search
