// What the records of `__consumer_offsets` mean. On a leader they come from its own steps, and members keep what only their
// coordinator knows of them.
#include <algorithm>
#include <set>

#include "broker/groups/core/group_coordinator.h"
#include "core/base/overloaded.h"
#include "core/base/reached.h"

namespace squall::broker {

void GroupCoordinator::replay(const protocol::GroupKey& key, const protocol::GroupValue* value) {
  std::visit(Overloaded{
                 [&](const protocol::OffsetCommitKey& offset) {
                   replay_offset(offset, value == nullptr ? nullptr : std::get_if<protocol::OffsetCommitValue>(value));
                 },
                 [&](const protocol::GroupMetadataKey& group) {
                   if (value != nullptr) {
                     if (const auto* record = std::get_if<protocol::GroupMetadataValue>(value))
                       replay_group(group.group, *record);
                   } else if (Group* const held = find(group.group); held != nullptr && !held->consumer) {
                     held->classic = ClassicGroup{};
                     held->recorded = false;
                   }
                 },
                 [&](const auto&) {
                   if (!replay_reserved(key, value == nullptr)) replay_consumer(key, value);
                 },
             },
             key);
  if (!stale_keys_.empty()) stale_keys_.erase(std::string{as_text(encoded_key(key))});
}

void GroupCoordinator::replay_group(const std::string& id, const protocol::GroupMetadataValue& value) {
  Group& group = group_named(id);
  group.reserved.reset();  // earlier releases reused such ids without tombstones
  ClassicGroup& classic = group.classic;
  discard_consumer_group(group);
  group.recorded = true;
  classic.state = value.members.empty() ? ClassicState::empty : ClassicState::stable;
  classic.generation = value.generation;
  classic.assigned = true;
  classic.protocol_type = value.protocol_type.empty() ? std::nullopt : std::optional{value.protocol_type};
  classic.protocol = value.protocol;
  classic.state_since_ms = value.current_state_timestamp;
  std::set<std::string, std::less<>> there;
  for (const auto& written : value.members) there.insert(written.member_id);
  std::erase_if(classic.members, [&](const auto& one) { return !there.contains(one.first); });
  classic.static_ids.clear();
  for (const auto& written : value.members) {
    ClassicMember& member = classic.members[written.member_id];
    member.id = written.member_id;
    member.instance_id = written.group_instance_id;
    if (member.instance_id) classic.static_ids[*member.instance_id] = member.id;
    member.client_id = written.client_id;
    member.client_host = written.client_host;
    const std::int32_t rebalance_ms = written.rebalance_timeout < 0 ? written.session_timeout : written.rebalance_timeout;
    member.session_timeout = std::chrono::milliseconds{std::max(written.session_timeout, 1)};
    member.rebalance_timeout = std::chrono::milliseconds{std::max(rebalance_ms, 1)};
    member.assignment = written.assignment;
    const ByteBuffer* const known = member.metadata(value.protocol.value_or(""));
    if (known == nullptr || *known != written.subscription) {
      member.protocols = {ClassicProtocol{value.protocol.value_or(""), written.subscription}};
    }
  }
  classic.leader = value.leader;
  classic.recorded_without_leader = !value.leader && !value.members.empty();
  if (classic.members.empty()) {
    classic.leader.reset();
  } else if (!classic.leader || !classic.members.contains(*classic.leader)) {
    classic.leader = classic.members.begin()->first;
  }
}

void GroupActivity::note_commit(const GroupOffsets& offsets, std::string_view topic, std::int32_t partition,
                                std::int64_t offset, Uuid topic_id) {
  const auto partitions = offsets.find(topic);
  if (partitions == offsets.end()) return;
  const auto before = partitions->second.find(partition);
  if (before == partitions->second.end() || offset < 0 || offset >= before->second.offset) return;
  const Uuid id_before = before->second.topic_id;
  if (!id_before.is_zero() && !topic_id.is_zero() && id_before != topic_id) return;
  ++rewinds;
  rewound_records += static_cast<std::uint64_t>(before->second.offset - offset);
}

void GroupCoordinator::replay_offset(const protocol::OffsetCommitKey& key, const protocol::OffsetCommitValue* value) {
  if (value != nullptr) {
    Group& held = group_named(key.group);
    held.activity.note_commit(held.offsets, key.topic, key.partition, value->offset, value->topic_id);
    held.offsets[key.topic][key.partition] = {.offset = value->offset,
                                              .leader_epoch = value->leader_epoch,
                                              .metadata = value->metadata,
                                              .committed_ms = value->commit_timestamp,
                                              .expires_ms = value->expire_timestamp,
                                              .member_epoch = held.consumer ? held.consumer->epoch : 0,
                                              .topic_id = value->topic_id};
    if (held.pending_offsets.empty()) return;
    if (const auto pending = held.pending_offsets.find({key.topic, key.partition}); pending != held.pending_offsets.end()) {
      reached<"groups: a plain commit supersedes a pending offset">();
      for (PendingOffset& commit : pending->second) commit.superseded = true;
    }
    return;
  }
  Group* const group = find(key.group);
  if (group == nullptr) return;
  group->pending_offsets.erase({key.topic, key.partition});
  const auto topic = group->offsets.find(key.topic);
  if (topic == group->offsets.end()) return;
  topic->second.erase(key.partition);
  if (topic->second.empty()) group->offsets.erase(topic);
}

GroupEffects GroupCoordinator::loaded(const GroupMoment& at) {
  offsets_check_ = at.now + config_.offsets_retention_check_interval;
  ++position_;
  erase_stale_keys();
  for (auto next = groups_.begin(); next != groups_.end();) {
    Group& group = (next++)->second;
    group.activity = {};
    group.written = position_;
    for (auto& [name, member] : group.classic.members) renew_session(at, group, member);
    if (group.consumer) repair_consumer_group(at, group);
    if (group.consumer) resume_consumers(at, group);
    if (group.classic.members.size() > config_.max_size) prepare_rebalance(at, group, "group-too-large");
    resume_reserved(at, group);
    const bool is_stable = group.classic.state == ClassicState::stable;
    if (is_stable && group.classic.recorded_without_leader) prepare_rebalance(at, group, "protocol-changed");
    if (!group.recorded && group.offsets.empty()) forget_if_idle(group.id);
  }
  return take();
}

}  // namespace squall::broker
