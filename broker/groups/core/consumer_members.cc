// Members of the consumer protocol: who may speak for whom, and how they go.
#include <algorithm>

#include "broker/groups/core/group_coordinator.h"
#include "core/base/assert.h"
#include "core/base/reached.h"

namespace squall::broker {

using protocol::ConsumerGroupHeartbeatRequest;
using protocol::ErrorCode;

namespace {

// A member knows its epoch. One that states the epoch before, and has no more than it was given, has lost the answer that told
// it of the new one. One that joins again has let everything go, and keeps its name (KAFKA-19233).
bool knows_its_epoch(const ConsumerMember& member, const ConsumerGroupHeartbeatRequest& request) {
  if (request.member_epoch == member.epoch || request.member_epoch == 0) return true;
  if (request.member_epoch != member.previous_epoch || request.member_epoch > member.epoch) return false;
  reached<"groups: a member has not heard of its epoch">();
  return request.topic_partitions && without(partition_set(*request.topic_partitions), member.assigned).empty();
}

}  // namespace

GroupCoordinator::Verdict GroupCoordinator::admit(const ConsumerGroupHeartbeatRequest& request, Group& group,
                                                  const std::string& id) {
  const Refusal fenced{ErrorCode::fenced_member_epoch, "The member must abandon all its partitions and rejoin."};
  ConsumerGroup& consumer = *group.consumer;
  const bool joins = request.member_epoch == 0;
  const ConsumerMember* const known = consumer.find(id);
  const auto instance = request.instance_id ? consumer.static_ids.find(*request.instance_id) : consumer.static_ids.end();
  if (instance == consumer.static_ids.end()) {
    if (!joins && (known == nullptr || request.instance_id)) {
      return Refusal{ErrorCode::unknown_member_id, "Member " + id + " is not a member of the group."};
    }
    if (known != nullptr) return knows_its_epoch(*known, request) ? Verdict{} : fenced;
    if (consumer.members.size() < config_.consumer_max_size) return std::nullopt;
    return Refusal{ErrorCode::group_max_size_reached, "The group has as many members as it may have."};
  }
  const ConsumerMember& holder = *consumer.find(instance->second);
  const bool away = holder.epoch == static_leaving_epoch;
  if (!joins && holder.id != id) {
    return Refusal{ErrorCode::fenced_instance_id, "The instance is another member by now."};
  }
  if (joins && (away || holder.is_classic())) {
    reached<"groups: an instance is back, and has what it had">();
    replace_instance(group, holder.id, id);
    return std::nullopt;
  }
  if (holder.id != id) {
    reached<"groups: an instance comes while its predecessor is there">();
    return Refusal{ErrorCode::unreleased_instance_id, "The instance is in use by " + holder.id + "."};
  }
  return knows_its_epoch(holder, request) ? Verdict{} : fenced;
}

// An instance is back, and has what it had.
void GroupCoordinator::replace_instance(Group& group, const std::string& old_id, const std::string& id) {
  ConsumerGroup& consumer = *group.consumer;
  const ConsumerMember before = *consumer.find(old_id);
  const PartitionSet target = consumer.target_of(old_id);
  erase_consumer(group, old_id);
  (void)write(protocol::ConsumerGroupMemberMetadataKey{group.id, id}, 0, before.metadata);
  protocol::ConsumerGroupTargetAssignmentMemberValue record;
  list_partitions(target, record.topic_partitions);
  (void)write(protocol::ConsumerGroupTargetAssignmentMemberKey{group.id, id}, 0, record);
  write_current(group, id, {0, MemberState::stable, before.assigned, {}}, 0);
}

void GroupCoordinator::erase_consumer(Group& group, const std::string& id) {
  erase(protocol::ConsumerGroupCurrentMemberAssignmentKey{group.id, id});
  erase(protocol::ConsumerGroupTargetAssignmentMemberKey{group.id, id});
  erase(protocol::ConsumerGroupMemberMetadataKey{group.id, id});
}

void GroupCoordinator::remove_consumers(const GroupMoment& at, Group& group, const std::vector<std::string>& ids,
                                        std::string_view reason) {
  ConsumerGroup& consumer = *group.consumer;
  const auto stays = [&](const auto& one) { return std::ranges::find(ids, one.first) == ids.end(); };
  const bool any_left = std::ranges::any_of(consumer.members, stays);
  const bool only_classic_left =
      std::ranges::all_of(consumer.members, [&](const auto& one) { return !stays(one) || one.second.is_classic(); });
  const bool fits = consumer.members.size() - ids.size() <= config_.max_size;
  if (config_.downgrades && any_left && only_classic_left && fits) {
    // A classic group has one record for all members. If that is too large, the group keeps its type.
    const Verdict too_large = all_or_nothing(group, [&] {
      downgrade(at, group, ids);
      return Verdict{};
    });
    if (!too_large) return;
    reached<"regression: a downgrade's record is too large">();
  }
  for (const std::string& id : ids) erase_consumer(group, id);
  begin_epoch(group, group.consumer->metadata_hash, reason);  // an undone downgrade has replaced `consumer`
  group.consumer->topics_may_have_changed = true;             // those that it subscribes to
}

void GroupCoordinator::expire_consumers(const GroupMoment& at, Group& group) {
  std::vector<std::string> gone;
  for (const auto& [id, member] : group.consumer->members) {
    if (member.deadline() <= at.now) gone.push_back(id);
  }
  if (!gone.empty()) remove_consumers(at, group, gone, "session-expired");
}

// After loading: members have their whole session, and their whole time to give up what they are not to have.
void GroupCoordinator::resume_consumers(const GroupMoment& at, Group& group) {
  for (auto& [id, member] : group.consumer->members) {
    const auto& classic = member.metadata.classic_member_metadata;
    member.session_ends =
        at.now + (classic ? std::chrono::milliseconds{std::max(classic->session_timeout_ms, 1)}
                          : at.setting(group.id, "consumer.session.timeout.ms", config_.consumer_session_timeout));
    if (member.state == MemberState::unrevoked && !classic) {
      member.revocation_ends = at.now + std::chrono::milliseconds{std::max(member.metadata.rebalance_timeout_ms, 1)};
    }
    // A classic member could neither join nor sync while writes were rejected.
    for (Instant* const ends : {&member.join_ends, &member.sync_ends}) {
      *ends = std::max<Instant>(*ends, at.now + std::chrono::milliseconds{std::max(member.metadata.rebalance_timeout_ms, 1)});
    }
    arm(group, member.deadline());
  }
}

// All records of the group but its offsets.
void GroupCoordinator::erase_consumer_group(Group& group) {
  ConsumerGroup& consumer = *group.consumer;
  std::vector<std::string> ids;
  for (const auto& [id, member] : consumer.members) ids.push_back(id);
  for (const std::string& id : ids) erase_consumer(group, id);
  std::vector<std::string> expressions;
  for (const auto& [expression, resolved] : consumer.regexes) expressions.push_back(expression);
  for (const std::string& expression : expressions) erase(protocol::ConsumerGroupRegularExpressionKey{group.id, expression});
  SQUALL_ASSERT(consumer.members.empty() && consumer.regexes.empty(), "a group's tombstone follows those of its parts");
  SQUALL_ASSERT(consumer.owners.empty(), "a removed member owns no partition");
  erase(protocol::ConsumerGroupTargetAssignmentMetadataKey{group.id});
  erase(protocol::ConsumerGroupMetadataKey{group.id});
  SQUALL_ASSERT(!group.consumer && !group.recorded, "the tombstone removes the consumer group");
}

}  // namespace squall::broker
