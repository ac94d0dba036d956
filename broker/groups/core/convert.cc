// A group changes its protocol while it works: up, when the first member of the consumer protocol joins; down, when the last
// one has left. Who has which partition stays as it is; members of the classic protocol are asked to join again.
#include <algorithm>

#include "broker/groups/core/consumer_protocol.h"
#include "broker/groups/core/group_coordinator.h"
#include "core/base/assert.h"
#include "core/base/reached.h"

namespace squall::broker {

using protocol::ErrorCode;
using ClassicSide = protocol::ConsumerGroupMemberMetadataValue::ClassicMemberMetadata;

namespace {

// Nothing if what it said or was given is not what consumers say.
std::optional<ConsumerMember> upgraded(const GroupTopics& topics, const ClassicMember& member, std::int32_t generation,
                                       std::string_view protocol) {
  const ByteBuffer* const metadata = member.metadata(protocol);
  const auto subscription = read_subscription(metadata == nullptr ? member.protocols.front().metadata : *metadata);
  const auto assigned = read_assignment(topics, member.assignment);
  if (!subscription || !assigned) return std::nullopt;
  ConsumerMember result;
  result.id = member.id;
  result.epoch = result.previous_epoch = generation;
  result.assigned = *assigned;
  result.metadata.instance_id = member.instance_id;
  result.metadata.rack_id = subscription->content.rack_id;
  result.metadata.client_id = member.client_id;
  result.metadata.client_host = member.client_host;
  result.metadata.subscribed_topic_names = subscription->content.topics;
  result.metadata.rebalance_timeout_ms = static_cast<std::int32_t>(to_ms(member.rebalance_timeout));
  ClassicSide& classic = result.metadata.classic_member_metadata.emplace();
  classic.session_timeout_ms = static_cast<std::int32_t>(to_ms(member.session_timeout));
  for (const ClassicProtocol& known : member.protocols) classic.supported_protocols.push_back({known.name, known.metadata});
  return result;
}

ClassicMember downgraded(const GroupTopics& topics, const ConsumerMember& member) {
  SQUALL_ASSERT(member.is_classic(), "a group is downgraded only when all remaining members are classic");
  const ClassicSide& classic = *member.metadata.classic_member_metadata;
  ClassicMember result;
  result.id = member.id;
  result.instance_id = member.metadata.instance_id;
  result.client_id = member.metadata.client_id;
  result.client_host = member.metadata.client_host;
  result.session_timeout = std::chrono::milliseconds{std::max(classic.session_timeout_ms, 1)};
  result.rebalance_timeout = std::chrono::milliseconds{std::max(member.metadata.rebalance_timeout_ms, 1)};
  for (const auto& known : classic.supported_protocols) result.protocols.push_back({known.name, known.metadata});
  const auto subscription = read_subscription(classic.supported_protocols.front().metadata);
  result.assignment = write_assignment(topics, member.assigned, subscription ? subscription->version : 0);
  return result;
}

}  // namespace

GroupCoordinator::Verdict GroupCoordinator::upgrade(const GroupMoment& at, Group& group) {
  const Refusal impossible{ErrorCode::group_id_not_found, "Group " + group.id + " is not a consumer group."};
  const ClassicGroup& classic = group.classic;
  if (!config_.upgrades || !classic.is_of_consumers() || classic.members.size() > config_.consumer_max_size) return impossible;
  std::vector<ConsumerMember> members;
  PartitionSet taken;
  for (const auto& [id, member] : classic.members) {
    auto one = upgraded(*at.topics, member, classic.generation, classic.protocol.value_or(""));
    if (!one) return impossible;
    one->assigned = without(one->assigned, taken);  // their leader may have erred
    taken = together(taken, one->assigned);
    members.push_back(std::move(*one));
  }
  for (auto& [id, member] : group.classic.members) {
    if (member.join) refuse_join(*std::exchange(member.join, std::nullopt), id, ErrorCode::rebalance_in_progress);
  }
  refuse_syncs(at, group, ErrorCode::rebalance_in_progress);
  reached<"groups: a group moves to the consumer protocol while it works">();
  for (const auto& [id, member] : classic.members) {
    SQUALL_ASSERT(!member.join && !member.sync, "an upgrade leaves no classic request waiting");
  }
  const std::int32_t generation = classic.generation;
  if (group.recorded) erase(protocol::GroupMetadataKey{group.id});
  group.classic = ClassicGroup{};
  ConsumerGroup& consumer = group.consumer.emplace();
  protocol::ConsumerGroupMetadataValue epoch;
  epoch.epoch = generation;
  (void)write(protocol::ConsumerGroupMetadataKey{group.id}, 0, epoch);
  for (const ConsumerMember& member : members) {
    (void)write(protocol::ConsumerGroupMemberMetadataKey{group.id, member.id}, 0, member.metadata);
    protocol::ConsumerGroupTargetAssignmentMemberValue target;
    list_partitions(member.assigned, target.topic_partitions);
    (void)write(protocol::ConsumerGroupTargetAssignmentMemberKey{group.id, member.id}, 0, target);
    write_current(group, member.id, {generation, MemberState::stable, member.assigned, {}}, generation);
    ConsumerMember& held = *consumer.find(member.id);
    held.session_ends = at.now + std::chrono::milliseconds{member.metadata.classic_member_metadata->session_timeout_ms};
    arm(group, held.session_ends);
  }
  protocol::ConsumerGroupTargetAssignmentMetadataValue assigned;
  assigned.assignment_epoch = generation;
  (void)write(protocol::ConsumerGroupTargetAssignmentMetadataKey{group.id}, 0, assigned);
  return std::nullopt;
}

// One without members takes the protocol of whoever comes; its generations go on from its epochs.
void GroupCoordinator::become_classic(Group& group) {
  SQUALL_ASSERT(group.consumer && group.consumer->members.empty(), "a group with members changes protocol only by a downgrade");
  const std::int32_t epoch = group.consumer->epoch;
  erase_consumer_group(group);
  group.classic.generation = epoch;
}

void GroupCoordinator::downgrade(const GroupMoment& at, Group& group, const std::vector<std::string>& leaving) {
  reached<"groups: a group moves back to the classic protocol while it works">();
  ClassicGroup classic;
  classic.state = ClassicState::stable;
  classic.generation = group.consumer->epoch;
  classic.protocol_type = "consumer";
  for (const auto& [id, member] : group.consumer->members) {
    if (std::ranges::find(leaving, id) == leaving.end()) (void)classic.add(downgraded(*at.topics, member));
  }
  classic.protocol = classic.select_protocol();
  erase_consumer_group(group);
  group.classic = std::move(classic);
  // Nobody owns the partitions of those who left. A record without a leader makes the next coordinator rebalance too.
  protocol::GroupMetadataValue record = record_of(group.classic, at.wall_ms);
  record.leader.reset();
  (void)write(protocol::GroupMetadataKey{group.id}, group_metadata_version, record);
  for (auto& [id, member] : group.classic.members) renew_session(at, group, member);
  prepare_rebalance(at, group, "protocol-changed");
}

}  // namespace squall::broker
