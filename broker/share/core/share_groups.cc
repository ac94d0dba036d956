// Membership and assignment.
#include "broker/share/core/share_groups.h"

#include <algorithm>

#include "broker/share/core/assignor.h"
#include "broker/share/core/chain.h"
#include "core/base/assert.h"
#include "core/base/reached.h"

namespace squall::broker::share {
namespace {

using protocol::ErrorCode;

// Changes when a subscribed topic is created, deleted or enlarged.
std::int64_t hash_of_partitions(const PartitionSet& partitions) {
  constexpr std::uint64_t prime = 0x100'0000'01b3;
  std::uint64_t hash = 0;
  for (const GroupPartition& one : partitions)
    hash = (hash * prime) + (one.topic.most_significant ^ one.topic.least_significant) + 1;
  return static_cast<std::int64_t>(hash);
}

PartitionSet partitions_named(const GroupTopics& topics, const std::set<std::string_view>& names) {
  PartitionSet partitions;
  for (const std::string_view name : names) {
    const auto topic = topics.find(name);
    for (std::int32_t index = 0; topic && index < topic->partitions; ++index) partitions.push_back({topic->id, index});
  }
  std::ranges::sort(partitions);
  return partitions;
}

PartitionSet targeted_partitions(const ShareGroups::Group& group) {
  PartitionSet all;
  for (const auto& [id, member] : group.members) all.insert(all.end(), member.target.begin(), member.target.end());
  std::ranges::sort(all);
  all.erase(std::ranges::unique(all).begin(), all.end());
  return all;
}

}  // namespace

PartitionSet ShareGroups::subscribed_partitions(const GroupTurn& turn, const Group& group) {
  std::set<std::string_view> names;
  for (const auto& [id, member] : group.members)
    names.insert(member.metadata.subscribed_topic_names.begin(), member.metadata.subscribed_topic_names.end());
  return partitions_named(*turn.at.topics, names);
}

std::expected<void, Rejection> ShareGroups::append(GroupLog& log, const Records& records) {
  if (!log.append(records)) {
    return std::unexpected(Rejection{ErrorCode::unknown_server_error,
                                     "A record of the group exceeds max.message.bytes or segment.bytes of __consumer_offsets. "
                                     "Raise the limit, and then restart the coordinator or move its partition's leader."});
  }
  for (const TypedGroupRecord& record : records) replay(record.key, record.value ? &*record.value : nullptr);
  return {};
}

std::expected<const ShareGroups::Group*, Rejection> ShareGroups::find(const GroupTurn& turn, const std::string& id) const {
  if (const auto found = groups_.find(id); found != groups_.end()) return &found->second;
  return std::unexpected(Rejection{ErrorCode::group_id_not_found,
                                   "Group " + id + (turn.log.is_taken(id) ? " is not a share group." : " not found.")});
}

// ---- sessions ----

void ShareGroups::renew_session(const GroupMoment& at, Member& member) {
  member.session_end = at.now + member.session_timeout;
  next_expiry_ = std::min(next_expiry_, member.session_end);
}

void ShareGroups::loaded(const GroupMoment& at, GroupLog& log) {
  // Earlier releases could create a group of another type under such an id.
  std::erase_if(groups_, [&](const auto& entry) { return log.is_taken(entry.first); });
  for (auto& [id, group] : groups_) {
    group.used_epoch = group.epoch;
    const Duration timeout = at.setting(id, "share.session.timeout.ms", limits_.session_timeout);
    for (auto& [member_id, member] : group.members) member.session_timeout = timeout;
  }
  resume(at);
}

void ShareGroups::resume(const GroupMoment& at) {
  for (auto& [id, group] : groups_) {
    for (auto& [member_id, member] : group.members) renew_session(at, member);
  }
}

void ShareGroups::tick(const GroupMoment& at, GroupLog& log) {
  next_expiry_ = end_of_time;
  for (auto& [id, group] : groups_) {
    std::vector<std::string> silent;
    for (const auto& [member_id, member] : group.members) {
      member.session_end <= at.now ? silent.push_back(member_id)
                                   : void(next_expiry_ = std::min(next_expiry_, member.session_end));
    }
    if (!silent.empty()) reached<"share: a member's session expires">();
    for (const std::string& member : silent) remove_member({at, log}, id, member, "session-expired");
  }
}

// ---- heartbeats ----

void ShareGroups::begin_epoch(const GroupTurn& turn, const std::string& id, std::string_view reason) {
  const Group& group = groups_.at(id);
  const protocol::ShareGroupMetadataValue value{group.epoch + 1, hash_of_partitions(subscribed_partitions(turn, group))};
  // If even this record is too large, the next heartbeat fails with the remedy.
  if (append(turn.log, {{protocol::ShareGroupMetadataKey{id}, value}}))
    turn.log.report({.group = id, .generation = group.epoch, .members = group.members.size(), .reason = reason});
}

// Kafka's replay requires this order.
void ShareGroups::remove_member(const GroupTurn& turn, const std::string& id, const std::string& member,
                                std::string_view reason) {
  const auto removed = append(turn.log, {{protocol::ShareGroupCurrentMemberAssignmentKey{id, member}},
                                         {protocol::ShareGroupTargetAssignmentMemberKey{id, member}},
                                         {protocol::ShareGroupMemberMetadataKey{id, member}}});
  SQUALL_ASSERT(removed.has_value(), "a tombstone always fits");
  begin_epoch(turn, id, reason);
}

std::expected<void, Rejection> ShareGroups::admit(const GroupTurn& turn,
                                                  const protocol::ShareGroupHeartbeatRequest& request) const {
  const bool joins = request.member_epoch == 0;
  const auto group = find(turn, request.group_id);
  if (!group)
    return joins && !turn.log.is_taken(request.group_id) ? std::expected<void, Rejection>{} : std::unexpected(group.error());
  const auto& members = (*group)->members;
  const auto found = members.find(request.member_id);
  if (found == members.end()) {
    if (request.member_epoch >= 0 && members.size() >= limits_.members_max)
      return std::unexpected(
          Rejection{ErrorCode::group_max_size_reached, "The group has group.share.max.size members already."});
    if (joins) return {};
    return std::unexpected(Rejection{ErrorCode::unknown_member_id, "The group has no member " + request.member_id + "."});
  }
  // The member may have missed the response with its current epoch.
  const Member& member = found->second;
  if (request.member_epoch <= 0 || request.member_epoch == member.epoch || request.member_epoch == member.previous_epoch)
    return {};
  return std::unexpected(
      Rejection{ErrorCode::fenced_member_epoch, "The member's epoch is " + std::to_string(member.epoch) + "; join again."});
}

std::expected<void, Rejection> ShareGroups::update_member(const GroupTurn& turn, const HeartbeatCall& call) {
  const protocol::ShareGroupHeartbeatRequest& request = call.request;
  const auto group = groups_.find(request.group_id);
  const bool is_new = group == groups_.end() || !group->second.members.contains(request.member_id);
  const auto before = is_new ? protocol::ShareGroupMemberMetadataValue{} : group->second.members.at(request.member_id).metadata;
  protocol::ShareGroupMemberMetadataValue metadata = before;
  if (request.rack_id || is_new) metadata.rack_id = request.rack_id;
  metadata.client_id = call.client_id;
  metadata.client_host = call.client_host;
  if (request.subscribed_topic_names) {
    const std::set<std::string> names{request.subscribed_topic_names->begin(), request.subscribed_topic_names->end()};
    metadata.subscribed_topic_names.assign(names.begin(), names.end());
  }
  if (!is_new && metadata == before) return {};
  if (auto stored = append(turn.log, {{protocol::ShareGroupMemberMetadataKey{request.group_id, request.member_id}, metadata}});
      !stored)
    return stored;
  if (is_new || metadata.subscribed_topic_names != before.subscribed_topic_names)
    begin_epoch(turn, request.group_id, is_new ? "member-joined" : "member-changed");
  return {};
}

std::expected<void, Rejection> ShareGroups::update_targets(const GroupTurn& turn, const std::string& id) {
  const Group& group = groups_.at(id);
  const PartitionSet subscribed = subscribed_partitions(turn, group);
  if (group.assignment_epoch >= group.epoch) {
    const bool has_same_topics = hash_of_partitions(subscribed) == group.metadata_hash;
    if (has_same_topics && common(subscribed, group.states.initialized) == targeted_partitions(group)) return {};
    begin_epoch(turn, id, "topics-changed");
  }
  std::vector<Assignee> assignees;
  for (const auto& [member_id, member] : group.members) {
    const std::vector<std::string>& names = member.metadata.subscribed_topic_names;
    assignees.push_back(
        {common(partitions_named(*turn.at.topics, {names.begin(), names.end()}), group.states.initialized), member.target});
  }
  assign_partitions(assignees);
  Records records;
  for (auto assignee = assignees.begin(); const auto& [member_id, member] : group.members) {
    const PartitionSet& target = (assignee++)->target;
    if (target == member.target && member.epoch > 0) continue;
    protocol::ShareGroupTargetAssignmentMemberValue value;
    list_partitions(target, value.topic_partitions);
    records.push_back({protocol::ShareGroupTargetAssignmentMemberKey{id, member_id}, std::move(value)});
  }
  records.push_back({protocol::ShareGroupTargetAssignmentMetadataKey{id},
                     protocol::ShareGroupTargetAssignmentMetadataValue{group.epoch, turn.at.wall_ms}});
  return append(turn.log, records);
}

// A share member revokes nothing, so it reaches its target at once.
std::expected<void, Rejection> ShareGroups::reconcile(const GroupTurn& turn, const std::string& id,
                                                      const std::string& member_id) {
  const Group& group = groups_.at(id);
  const Member& member = group.members.at(member_id);
  if (member.epoch == group.assignment_epoch && member.assigned == member.target) return {};
  protocol::ShareGroupCurrentMemberAssignmentValue value;
  value.member_epoch = group.assignment_epoch;
  value.previous_member_epoch = member.epoch;
  list_partitions(member.target, value.assigned_partitions);
  if (auto stored = append(turn.log, {{protocol::ShareGroupCurrentMemberAssignmentKey{id, member_id}, std::move(value)}});
      !stored)
    return stored;
  if (std::ranges::all_of(group.members, [&](const auto& one) { return one.second.epoch == group.epoch; }))
    turn.log.report({.stable = true, .group = id, .generation = group.epoch, .members = group.members.size(), .reason = {}});
  return {};
}

std::expected<protocol::ShareGroupHeartbeatResponse, Rejection> ShareGroups::heartbeat(const GroupTurn& turn,
                                                                                       const HeartbeatCall& call) {
  const protocol::ShareGroupHeartbeatRequest& request = call.request;
  if (auto admitted = admit(turn, request); !admitted) return std::unexpected(std::move(admitted.error()));
  protocol::ShareGroupHeartbeatResponse response;
  response.member_id = request.member_id;
  response.member_epoch = request.member_epoch;
  if (request.member_epoch < 0) {
    remove_member(turn, request.group_id, request.member_id, "member-left");
    return response;
  }
  if (auto updated = update_member(turn, call); !updated) return std::unexpected(std::move(updated.error()));
  Member& member = groups_.at(request.group_id).members.at(request.member_id);
  member.session_timeout = call.settings.session_timeout;
  renew_session(turn.at, member);
  const PartitionSet before = member.assigned;
  auto assigned =
      and_then(update_targets(turn, request.group_id), [&] { return reconcile(turn, request.group_id, request.member_id); });
  if (!assigned) return std::unexpected(std::move(assigned.error()));
  response.member_epoch = member.epoch;
  response.heartbeat_interval_ms = static_cast<std::int32_t>(to_ms(call.settings.heartbeat_interval));
  // A member with an earlier epoch may have missed its assignment.
  if (request.subscribed_topic_names || member.assigned != before || request.member_epoch != member.epoch)
    list_partitions(member.assigned, response.assignment.emplace().topic_partitions);
  return response;
}

protocol::ShareGroupDescribeResponse::DescribedGroup ShareGroups::describe(const GroupTurn& turn, const Group& group) {
  protocol::ShareGroupDescribeResponse::DescribedGroup described;
  described.group_state = group.members.empty() ? "Empty" : "Stable";
  described.group_epoch = group.epoch;
  described.assignment_epoch = group.assignment_epoch;
  described.assignor_name = "simple";
  for (const auto& [id, member] : group.members) {
    auto& one = described.members.emplace_back();
    one.member_id = id;
    one.rack_id = member.metadata.rack_id;
    one.member_epoch = member.epoch;
    one.client_id = member.metadata.client_id;
    one.client_host = member.metadata.client_host;
    one.subscribed_topic_names = member.metadata.subscribed_topic_names;
    auto& topics = one.assignment.topic_partitions;
    list_partitions(member.assigned, topics);
    for (auto& topic : topics) topic.topic_name = turn.at.topics->name_of(topic.topic_id).value_or("");
    std::erase_if(topics, [](const auto& topic) { return topic.topic_name.empty(); });
  }
  return described;
}

}  // namespace squall::broker::share
