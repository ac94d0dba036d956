// Offsets that are committed in a transaction. They are pending until its marker, and then take effect or are dropped.
//
// A partition's last commit in the log wins, regardless of the order in which the markers arrive. Compaction keeps the
// same record, so a reload gives the same result.
#include <algorithm>

#include "broker/groups/core/copied_offsets.h"
#include "broker/groups/core/group_coordinator.h"
#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/protocol/record.h"

namespace squall::broker {

using protocol::ErrorCode;

namespace {

GroupRecord marker_record(const OffsetsMarker& marker) {
  // The key and the value both begin with version 0.
  ByteBuffer key(2 * sizeof(std::int16_t));
  store_be(key.data() + sizeof(std::int16_t),
           static_cast<std::int16_t>(marker.commit ? protocol::ControlType::commit : protocol::ControlType::abort));
  ByteBuffer value(sizeof(std::int16_t) + sizeof(std::int32_t));
  store_be(value.data() + sizeof(std::int16_t), marker.coordinator_epoch);
  return {std::move(key), std::move(value)};
}

}  // namespace

// KIP-447: a producer that names a member is fenced with that member. One that names none is always accepted.
ErrorCode GroupCoordinator::check_transactional_commit(const GroupCall& call, const TransactionalCommit& request,
                                                       const Group* group) {
  if (group != nullptr && group->is_share()) return ErrorCode::group_id_not_found;
  constexpr std::int16_t first_with_consumer_errors = 6;
  const bool has_consumer_errors = call.version >= first_with_consumer_errors;
  const std::int32_t generation = request.generation_id_or_member_epoch;
  if (generation < 0 && (group == nullptr || !group->has_members())) return ErrorCode::none;
  if (group == nullptr) return has_consumer_errors ? ErrorCode::group_id_not_found : ErrorCode::illegal_generation;
  if (generation < 0 && request.member_id.empty() && !request.group_instance_id) return ErrorCode::none;
  if (!group->consumer) {
    const ErrorCode error = group->classic.check_member(request.member_id, request.group_instance_id);
    if (error != ErrorCode::none) return error;
    return generation == group->classic.generation ? ErrorCode::none : ErrorCode::illegal_generation;
  }
  const ConsumerMember* const member = group->consumer->find(request.member_id);
  if (member == nullptr) return ErrorCode::unknown_member_id;
  if (generation == member->epoch || is_valid_in_earlier_epoch(*call.at.topics, *group, request)) return ErrorCode::none;
  return has_consumer_errors && !member->is_classic() ? ErrorCode::stale_member_epoch : ErrorCode::illegal_generation;
}

GroupEffects GroupCoordinator::step(const GroupCall& call, const TransactionalCommit& request) {
  const ErrorCode fenced = check_transactional_commit(call, request, find(request.group_id));
  if (fenced != ErrorCode::none) reached<"groups: a transactional commit comes from a fenced member">();
  protocol::OffsetCommitResponse response;
  for (const auto& topic : request.topics) {
    auto& results = response.topics.emplace_back();
    results.name = topic.name;
    results.topic_id = topic.topic_id;
    for (const auto& partition : topic.partitions) {
      const ErrorCode error =
          fenced != ErrorCode::none ? fenced : write_pending(call, request, topic.name, topic.topic_id, partition);
      results.partitions.push_back({partition.partition_index, to_wire(error)});
    }
  }
  SQUALL_ASSERT(fenced == ErrorCode::none || effects_.records.empty(), "a fenced transactional commit writes nothing");
  effects_.transaction = {.producer_id = request.producer_id, .producer_epoch = request.producer_epoch, .is_marker = false};
  reply(call.request, position_, std::move(response));
  return take();
}

ErrorCode GroupCoordinator::write_pending(const GroupCall& call, const TransactionalCommit& request, const std::string& topic,
                                          Uuid topic_id,
                                          const protocol::OffsetCommitRequest::OffsetCommitRequestPartition& partition) {
  protocol::OffsetCommitValue value;
  value.offset = partition.committed_offset;
  value.leader_epoch = visible_leader_epoch(partition.committed_leader_epoch);
  value.metadata = partition.committed_metadata.value_or("");
  value.commit_timestamp = call.at.wall_ms;
  value.topic_id = topic_id;
  if (value.metadata.size() > config_.offset_metadata_max_bytes) return ErrorCode::offset_metadata_too_large;
  const protocol::OffsetCommitKey key{request.group_id, topic, partition.partition_index};
  if (!encode(key, topic_id.is_zero() ? offset_version : offset_with_topic_id_version, value))
    return ErrorCode::invalid_commit_offset_size;
  replay_pending(request.producer_id, key, value);
  note_written(key);
  if (Group& group = *find(request.group_id); group.consumer) {
    group.pending_offsets.at({topic, key.partition}).back().value.member_epoch = request.generation_id_or_member_epoch;
  }
  return ErrorCode::none;
}

void GroupCoordinator::replay_pending(ProducerId producer, const protocol::OffsetCommitKey& key,
                                      const protocol::OffsetCommitValue& value) {
  Group& group = group_named(key.group);
  std::vector<PendingOffset>& commits = group.pending_offsets[{key.topic, key.partition}];
  std::erase_if(commits, [&](const PendingOffset& commit) { return commit.producer_id == producer; });
  commits.push_back({.producer_id = producer,
                     .value = {.offset = value.offset,
                               .leader_epoch = value.leader_epoch,
                               .metadata = value.metadata,
                               .committed_ms = value.commit_timestamp,
                               .expires_ms = value.expire_timestamp,
                               .member_epoch = group.consumer ? group.consumer->epoch : 0,
                               .topic_id = value.topic_id},
                     .superseded = false});
  open_transactions_[producer].insert(key.group);
}

GroupEffects GroupCoordinator::end_transaction(GroupRequestId request, const OffsetsMarker& marker) {
  effects_.records.push_back(marker_record(marker));
  effects_.transaction = {.producer_id = marker.producer_id, .producer_epoch = marker.producer_epoch, .is_marker = true};
  ++position_;
  const auto open = open_transactions_.find(marker.producer_id);
  const std::set<std::string> affected = open == open_transactions_.end() ? std::set<std::string>{} : open->second;
  replay_marker(marker.producer_id, marker.commit);
  for (const std::string& id : affected) {
    if (Group* const group = find(id)) group->written = position_;
    forget_if_idle(id);
  }
  SQUALL_ASSERT(effects_.records.size() == 1, "a control batch contains only its marker");
  SQUALL_ASSERT(!open_transactions_.contains(marker.producer_id), "a marker closes its transaction");
  reply(request, position_, MarkerWritten{});
  return take();
}

void GroupCoordinator::replay_marker(ProducerId producer, bool commit) {
  const auto open = open_transactions_.extract(producer);
  if (!open) return;
  for (const std::string& id : open.mapped()) {
    if (Group* const group = find(id)) complete_pending(*group, producer, commit);
  }
}

void GroupCoordinator::complete_pending(Group& group, ProducerId producer, bool commit) {
  for (auto& [key, commits] : group.pending_offsets) {
    const auto own = std::ranges::find(commits, producer, &PendingOffset::producer_id);
    if (own == commits.end()) continue;
    if (commit && !own->superseded) {
      group.activity.note_commit(group.offsets, key.first, key.second, own->value.offset, own->value.topic_id);
      group.offsets[key.first][key.second] = std::move(own->value);
      std::for_each(commits.begin(), own, [](PendingOffset& earlier) { earlier.superseded = true; });
    }
    commits.erase(own);
    SQUALL_ASSERT(std::ranges::count(commits, producer, &PendingOffset::producer_id) == 0,
                  "a producer has one pending offset per partition");
  }
  std::erase_if(group.pending_offsets, [](const auto& entry) { return entry.second.empty(); });
}

void GroupCoordinator::forget_pending(Group& group, const std::set<std::string>* topics, const GroupTopics* current) {
  std::vector<PendingOffsets::key_type> keys;
  for (const auto& [key, commits] : group.pending_offsets) {
    if (topics == nullptr || (topics->contains(key.first) && !has_current_offset(group, key, *current))) keys.push_back(key);
  }
  if (!keys.empty()) reached<"groups: a pending offset is deleted">();
  for (const auto& [topic, partition] : keys) forget_offset(group.id, topic, partition);
}

}  // namespace squall::broker
