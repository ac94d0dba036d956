// What groups have committed: OffsetCommit, OffsetFetch, OffsetDelete.
#include <algorithm>

#include "broker/groups/core/copied_offsets.h"
#include "broker/groups/core/group_coordinator.h"
#include "core/base/assert.h"
#include "core/base/reached.h"

namespace squall::broker {

using protocol::ErrorCode;
using protocol::OffsetCommitKey;

namespace {

// KIP-447: the next owner of a partition must not start from an offset that an open transaction may still move.
void hide_unstable_offsets(const PendingOffsets& pending, protocol::OffsetFetchResponse::OffsetFetchResponseGroup& response) {
  if (pending.empty()) return;
  for (auto& topic : response.topics) {
    for (auto& partition : topic.partitions) {
      if (!pending.contains({topic.name, partition.partition_index})) continue;
      reached<"groups: a fetched offset is unstable">();
      partition.committed_offset = -1;
      partition.committed_leader_epoch = -1;
      partition.metadata = "";
      partition.error_code = to_wire(ErrorCode::unstable_offset_commit);
    }
  }
}

// Tombstones may be delayed, lost in a failover, or never written if no coordinator saw the deletion.
bool is_offset_served(const CommittedOffset& committed, const GroupTopics& topics, std::string_view topic) {
  if (!committed.is_of_deleted_topic(topics, topic)) return true;
  reached<"groups: a fetched offset belongs to a deleted topic">();
  return false;
}

}  // namespace

bool CommittedOffset::is_of_current_topic(const GroupTopics& topics, std::string_view topic) const {
  const auto current = topics.find(topic);
  return current && (current->id == topic_id || topics.had_id(topic, topic_id));
}

bool GroupCoordinator::write_offset(const OffsetCommitKey& key, protocol::OffsetCommitValue value, bool is_from_link) {
  if (value.expire_timestamp != -1) {
    value.topic_id = {};  // no record version has both fields
    return write(key, offset_with_expiry_version, value);
  }
  if (value.topic_id.is_zero()) return write(key, offset_version, value);
  if (!encode(key, offset_with_topic_id_version, value)) return false;
  if (auto& bytes = effects_.records.back().value; bytes && is_from_link && value.leader_epoch == -1) {
    mark_copied_offset(*bytes);
    value.leader_epoch = copied_offset_epoch;
  }
  replay_offset(key, &value);
  note_written(key);
  return true;
}

// KIP-1251: a commit may cross the heartbeat response with the member's next epoch. It is valid for partitions that the member
// has owned since its epoch. Unlike in Kafka, it never overwrites the commit of a later epoch.
bool GroupCoordinator::is_valid_in_earlier_epoch(const GroupTopics& topics, const Group& group,
                                                 const protocol::OffsetCommitRequest& request) {
  const ConsumerMember& member = *group.consumer->find(request.member_id);
  const std::int32_t epoch = request.generation_id_or_member_epoch;
  if (epoch > member.epoch) return false;
  for (const auto& topic : request.topics) {
    const auto known = topics.find(topic.name);
    if (!known) return false;
    const auto offsets = group.offsets.find(topic.name);
    for (const auto& partition : topic.partitions) {
      const auto since = member.owned_since.find({known->id, partition.partition_index});
      if (since == member.owned_since.end() || since->second <= 0 || since->second > epoch) return false;
      if (offsets == group.offsets.end()) continue;
      const auto committed = offsets->second.find(partition.partition_index);
      if (committed != offsets->second.end() && committed->second.member_epoch > epoch) return false;
    }
  }
  return true;
}

// A client that manages its partitions by itself states no generation: it may use a group without members.
ErrorCode GroupCoordinator::check_commit(const GroupCall& call, const protocol::OffsetCommitRequest& request,
                                         const Group* group) const {
  const std::int32_t generation = request.generation_id_or_member_epoch;
  constexpr std::int16_t first_that_names_the_group = 9;
  if (group == nullptr) {
    if (generation < 0) return ErrorCode::none;
    return call.version >= first_that_names_the_group ? ErrorCode::group_id_not_found : ErrorCode::illegal_generation;
  }
  if (group->is_share()) return ErrorCode::group_id_not_found;
  if (group->reserved && group->has_members()) return ErrorCode::unknown_member_id;
  if (group->consumer) {
    const ErrorCode error = check_consumer_commit(call.version, *group->consumer, request.member_id, generation);
    const bool is_late = error == ErrorCode::stale_member_epoch && is_valid_in_earlier_epoch(*call.at.topics, *group, request);
    return is_late ? ErrorCode::none : error;
  }
  const ClassicGroup& classic = group->classic;
  const bool has_members = classic.state != ClassicState::empty;
  if (generation < 0 && !has_members) return ErrorCode::none;
  if (generation < 0 && request.member_id.empty() && !request.group_instance_id) return ErrorCode::unknown_member_id;
  const ErrorCode wrong = classic.check_member(request.member_id, request.group_instance_id);
  if (wrong != ErrorCode::none) return wrong;
  if (generation != classic.generation) {
    reached<"groups: a commit comes from a generation that is over">();
    return ErrorCode::illegal_generation;
  }
  // It knows of the generation, but not yet what is its own in it. That is so as well if others came before anybody was told.
  return classic.assigned ? ErrorCode::none : ErrorCode::rebalance_in_progress;
}

ErrorCode GroupCoordinator::check_consumer_commit(std::int16_t version, const ConsumerGroup& group, std::string_view id,
                                                  std::int32_t epoch) {
  if (epoch < 0 && group.members.empty()) return ErrorCode::none;
  const ConsumerMember* const member = group.find(id);
  if (member == nullptr) return ErrorCode::unknown_member_id;
  constexpr std::int16_t first_with_epochs = 9;
  if (!member->is_classic() && version < first_with_epochs) return ErrorCode::unsupported_version;
  if (epoch == member->epoch) return ErrorCode::none;
  reached<"groups: a member speaks of its offsets in an epoch that is over">();
  return member->is_classic() ? ErrorCode::illegal_generation : ErrorCode::stale_member_epoch;
}

GroupEffects GroupCoordinator::step(const GroupCall& call, const protocol::OffsetCommitRequest& request) {
  Group* const group = find(request.group_id);
  const ErrorCode refused = check_commit(call, request, group);
  if (refused == ErrorCode::none && group != nullptr) {
    const std::int32_t epoch = request.generation_id_or_member_epoch;
    if (group->consumer) {
      const ConsumerMember* const sender = group->consumer->find(request.member_id);
      SQUALL_ASSERT(group->consumer->members.empty() || (sender != nullptr && epoch <= sender->epoch),
                    "only a member commits for an active group, in an epoch that it has reached");
    } else {
      SQUALL_ASSERT(
          group->classic.state == ClassicState::empty || (epoch == group->classic.generation && group->classic.assigned),
          "only the current, assigned generation commits for an active group");
    }
    if (ClassicMember* const member = group->classic.find(request.member_id)) renew_session(call.at, *group, *member);
  }
  protocol::OffsetCommitResponse response;
  for (const auto& topic : request.topics) {
    auto& answers = response.topics.emplace_back();
    answers.name = topic.name;
    answers.topic_id = topic.topic_id;
    for (const auto& partition : topic.partitions) {
      ErrorCode error = refused;
      const std::string metadata = partition.committed_metadata.value_or("");
      if (error == ErrorCode::none && metadata.size() > config_.offset_metadata_max_bytes) {
        error = ErrorCode::offset_metadata_too_large;
      }
      if (error == ErrorCode::none) {
        protocol::OffsetCommitValue value;
        value.offset = partition.committed_offset;
        value.leader_epoch = visible_leader_epoch(partition.committed_leader_epoch);
        value.metadata = metadata;
        value.commit_timestamp = call.at.wall_ms;
        if (request.retention_time_ms >= 0) value.expire_timestamp = call.at.wall_ms + request.retention_time_ms;
        value.topic_id = topic.topic_id;
        if (!write_offset({request.group_id, topic.name, partition.partition_index}, std::move(value),
                          is_link_coordinator(call.client_id))) {
          error = ErrorCode::invalid_commit_offset_size;
        } else if (group != nullptr && group->consumer) {
          group->offsets[topic.name][partition.partition_index].member_epoch = request.generation_id_or_member_epoch;
        }
      }
      answers.partitions.push_back({partition.partition_index, to_wire(error)});
    }
  }
  reply(call.request, position_, std::move(response));
  return take();
}

GroupEffects GroupCoordinator::step(const GroupCall& call, const FetchGroupOffsets& request) {
  protocol::OffsetFetchResponse::OffsetFetchResponseGroup response;
  response.group_id = request.group_id;
  const Group* const group = find(request.group_id);
  // An administrator, or a client that came before that, says neither.
  if (group != nullptr && group->consumer && (request.member_id || request.member_epoch >= 0)) {
    const ErrorCode refused =
        check_consumer_commit(call.version, *group->consumer, request.member_id.value_or(""), request.member_epoch);
    response.error_code = to_wire(refused);
    if (refused != ErrorCode::none) {
      reply(call.request, 0, std::move(response));
      return take();
    }
  }
  static const GroupOffsets none;
  const GroupOffsets& known = group == nullptr ? none : group->offsets;
  const auto tell = [](std::int32_t index, const CommittedOffset* committed, auto& answers) {
    auto& answer = answers.emplace_back();
    answer.partition_index = index;
    answer.committed_offset = committed == nullptr ? -1 : committed->offset;
    answer.committed_leader_epoch = committed == nullptr ? -1 : committed->leader_epoch;
    answer.metadata = committed == nullptr ? "" : committed->metadata;
  };
  if (!request.topics) {
    for (const auto& [topic, partitions] : known) {
      auto& answers = response.topics.emplace_back();
      answers.name = topic;
      for (const auto& [index, committed] : partitions) {
        if (is_offset_served(committed, *call.at.topics, topic)) tell(index, &committed, answers.partitions);
      }
      if (answers.partitions.empty()) response.topics.pop_back();
    }
  } else {
    for (const auto& topic : *request.topics) {
      auto& answers = response.topics.emplace_back();
      answers.name = topic.name;
      answers.topic_id = topic.topic_id;
      const auto at = known.find(topic.name);
      for (const std::int32_t index : topic.partition_indexes) {
        const bool there = at != known.end() && at->second.contains(index) &&
                           is_offset_served(at->second.at(index), *call.at.topics, topic.name);
        tell(index, there ? &at->second.at(index) : nullptr, answers.partitions);
      }
    }
  }
  if (request.require_stable && group != nullptr) hide_unstable_offsets(group->pending_offsets, response);
  reply(call.request, group == nullptr ? position_ : group->written, std::move(response));
  return take();
}

void GroupCoordinator::forget_offset(std::string_view group, std::string_view topic, std::int32_t partition) {
  erase(OffsetCommitKey{std::string{group}, std::string{topic}, partition});
}

GroupEffects GroupCoordinator::step(const GroupCall& call, const protocol::OffsetDeleteRequest& request) {
  protocol::OffsetDeleteResponse response;
  Group* const group = find(request.group_id);
  if (group == nullptr || group->is_share()) {
    response.error_code = to_wire(ErrorCode::group_id_not_found);
  } else if (!group->consumer && group->has_members() && !group->classic.is_of_consumers()) {
    response.error_code = to_wire(ErrorCode::non_empty_group);  // nobody can say what its members use
  }
  if (response.error_code != 0) {
    reply(call.request, 0, std::move(response));
    return take();
  }
  for (const auto& topic : request.topics) {
    auto& answers = response.topics.emplace_back();
    answers.name = topic.name;
    const bool in_use = group->consumer ? group->consumer->subscriptions().contains(topic.name)
                                        : group->has_members() && group->classic.subscribes(topic.name);
    for (const auto& partition : topic.partitions) {
      const auto known = group->offsets.find(topic.name);
      const bool there = known != group->offsets.end() && known->second.contains(partition.partition_index);
      const bool is_pending = group->pending_offsets.contains({topic.name, partition.partition_index});
      if (!in_use && (there || is_pending)) forget_offset(group->id, topic.name, partition.partition_index);
      answers.partitions.push_back(
          {partition.partition_index, to_wire(in_use ? ErrorCode::group_subscribed_to_topic : ErrorCode::none)});
    }
  }
  reply(call.request, position_, std::move(response));
  forget_if_idle(request.group_id);
  return take();
}

std::set<std::string> GroupCoordinator::committed_topics() const {
  std::set<std::string> topics;
  for (const auto& [id, group] : groups_) {
    for (const auto& [topic, partitions] : group.offsets) topics.insert(topic);
    for (const auto& [key, commits] : group.pending_offsets) topics.insert(key.first);
  }
  return topics;
}

bool GroupCoordinator::has_offset_of_deleted_topic(std::string_view group, const GroupTopics& topics) const {
  const auto found = groups_.find(group);
  if (found == groups_.end()) return false;
  for (const auto& [topic, partitions] : found->second.offsets) {
    for (const auto& [index, committed] : partitions) {
      if (committed.is_of_deleted_topic(topics, topic)) return true;
    }
  }
  return false;
}

bool GroupCoordinator::has_current_offset(const Group& group, const PendingOffsets::key_type& key, const GroupTopics& topics) {
  const auto is_current = [&](const CommittedOffset& offset) { return offset.is_of_current_topic(topics, key.first); };
  const auto pending = group.pending_offsets.find(key);
  if (pending != group.pending_offsets.end() && std::ranges::any_of(pending->second, is_current, &PendingOffset::value))
    return true;
  const auto topic = group.offsets.find(key.first);
  return topic != group.offsets.end() && topic->second.contains(key.second) && is_current(topic->second.at(key.second));
}

void GroupCoordinator::topics_changed() {
  for (auto& [id, group] : groups_) {
    if (group.consumer) group.consumer->topics_may_have_changed = true;
  }
}

GroupEffects GroupCoordinator::topics_deleted(const std::set<std::string>& topics, const GroupTopics& current) {
  return topics_deleted(topics, current, groups_from({}, size()));
}

GroupEffects GroupCoordinator::topics_deleted(const std::set<std::string>& topics, const GroupTopics& current,
                                              const GroupIds& ids) {
  const auto is_deleted = [&](const auto& entry) { return topics.contains(entry.first); };
  for (const std::string& id : ids) {
    Group* const group = find(id);
    if (group == nullptr || (group->pending_offsets.empty() && std::ranges::none_of(group->offsets, is_deleted))) continue;
    const GroupOffsets offsets = group->offsets;
    for (const auto& [topic, partitions] : offsets) {
      if (!topics.contains(topic)) continue;
      for (const auto& [index, committed] : partitions) {
        if (!has_current_offset(*find(id), {topic, index}, current)) forget_offset(id, topic, index);
      }
    }
    forget_pending(*group, &topics, &current);
    forget_if_idle(id);
  }
  return take();
}

}  // namespace squall::broker
