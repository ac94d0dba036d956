// What a group of the consumer protocol is to look like: its epoch, the target assignment of that epoch, and the way of each
// member to it.
#include <algorithm>

#include "broker/groups/core/group_coordinator.h"
#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/protocol/writer.h"

namespace squall::broker {

using protocol::ConsumerGroupMemberMetadataValue;

namespace {

// Of what an assignment depends on: which of the topics exist, and how many partitions they have.
std::int64_t hash_of(const GroupTopics& known, const std::set<std::string>& names) {
  ByteBuffer bytes;
  {
    protocol::Writer writer{bytes};
    for (const std::string& name : names) {
      const auto topic = known.find(name);
      if (!topic) continue;
      writer.value(topic->id);
      writer.value(topic->partitions);
    }
  }
  return bytes.empty() ? 0 : static_cast<std::int64_t>(crc32c(bytes)) + 1;
}

// A subscription is a set: clients list it in any order.
bool same_names(const std::vector<std::string>& left, const std::vector<std::string>& right) {
  return left == right || std::set(left.begin(), left.end()) == std::set(right.begin(), right.end());
}

// An upgrade adopts the classic assignment with a hash of 0, which is also the hash of a group without topics.
bool assigns_partitions(const ConsumerGroup& consumer) {
  return consumer.epoch == consumer.assignment_epoch &&
         std::ranges::any_of(consumer.members, [&](const auto& one) { return !consumer.target_of(one.first).empty(); });
}

}  // namespace

GroupCoordinator::Verdict GroupCoordinator::update_consumer(const GroupMoment& at, Group& group, const std::string& id,
                                                            const ConsumerGroupMemberMetadataValue& metadata) {
  ConsumerGroup& consumer = *group.consumer;
  const ConsumerMember* const known = consumer.find(id);
  const bool is_new = known == nullptr;
  const bool subscribes_anew = is_new || !same_names(known->metadata.subscribed_topic_names, metadata.subscribed_topic_names) ||
                               known->metadata.subscribed_topic_regex != metadata.subscribed_topic_regex ||
                               known->metadata.server_assignor != metadata.server_assignor;
  if (at.topic_filter != nullptr && !consumer.regexes.empty()) {
    const std::uint64_t version = at.topic_filter->version();
    if (std::exchange(consumer.topic_filter_version, version) != version) consumer.topics_may_have_changed = true;
  }
  const bool is_news = is_new || known->metadata != metadata;
  if (is_news && !write(protocol::ConsumerGroupMemberMetadataKey{group.id, id}, 0, metadata)) {
    return Refusal{protocol::ErrorCode::unknown_server_error, "The subscription is larger than a record may be."};
  }
  if (subscribes_anew || consumer.topics_may_have_changed) {
    consumer.topics_may_have_changed = false;
    const bool matches_changed = resolve_regexes(at, group);
    const std::int64_t hash = hash_of(*at.topics, consumer.subscriptions());
    const std::string_view reason = is_new ? "member-joined" : subscribes_anew ? "member-changed" : "topics-changed";
    // The hash covers the topics of all members together, so it misses a topic that only some of them gain or lose.
    const bool is_outdated = hash != consumer.metadata_hash || matches_changed || (hash == 0 && assigns_partitions(consumer));
    if (subscribes_anew || is_outdated) begin_epoch(group, hash, reason);
  }
  if (consumer.epoch > consumer.assignment_epoch) assign_targets(at, group);
  return std::nullopt;
}

bool GroupCoordinator::resolve_regexes(const GroupMoment& at, Group& group) {
  ConsumerGroup& consumer = *group.consumer;
  std::set<std::string> used;
  for (const auto& [id, member] : consumer.members) {
    if (member.metadata.subscribed_topic_regex) used.insert(*member.metadata.subscribed_topic_regex);
  }
  std::vector<std::string> unused;
  for (const auto& [expression, resolved] : consumer.regexes) {
    if (!used.contains(expression)) unused.push_back(expression);
  }
  for (const std::string& expression : unused) erase(protocol::ConsumerGroupRegularExpressionKey{group.id, expression});
  bool has_changed = false;
  for (const std::string& expression : used) {
    auto topics = at.topics->matching(expression);
    if (topics && at.topic_filter != nullptr) {
      std::erase_if(*topics, [&](const std::string& topic) { return !at.topic_filter->passes(topic); });
    }
    const auto known = consumer.regexes.find(expression);
    if (!topics || (known != consumer.regexes.end() && known->second.topics == *topics)) continue;
    protocol::ConsumerGroupRegularExpressionValue record;
    record.topics.assign(topics->begin(), topics->end());
    record.version = known == consumer.regexes.end() ? 1 : known->second.version + 1;
    record.timestamp = at.wall_ms;
    if (write(protocol::ConsumerGroupRegularExpressionKey{group.id, expression}, 0, record)) has_changed = true;
  }
  return has_changed;
}

void GroupCoordinator::begin_epoch(Group& group, std::int64_t metadata_hash, std::string_view reason) {
  ConsumerGroup& consumer = *group.consumer;
  ++group.activity.rebalances;
  effects_.news.push_back({.after = group.written,
                           .stable = false,
                           .group = group.id,
                           .generation = consumer.epoch,
                           .members = consumer.members.size(),
                           .reason = reason});
  protocol::ConsumerGroupMetadataValue record;
  record.epoch = consumer.epoch + 1;
  record.metadata_hash = metadata_hash;
  if (!write(protocol::ConsumerGroupMetadataKey{group.id}, 0, record)) effects_.news.back().reason = record_too_large_reason;
  consumer.settling = true;
}

void GroupCoordinator::assign_targets(const GroupMoment& at, Group& group) {
  ConsumerGroup& consumer = *group.consumer;
  TopicSizes sizes;
  std::vector<AssignedMember> members;
  for (const auto& [id, member] : consumer.members) {
    AssignedMember& one = members.emplace_back();
    one.id = id;
    one.instance_id = member.metadata.instance_id;
    one.has = consumer.target_of(id);
    for (const std::string& name : consumer.subscriptions(member)) {
      const auto topic = at.topics->find(name);
      if (!topic) continue;
      one.topics.push_back(topic->id);
      sizes[topic->id] = topic->partitions;
    }
    std::ranges::sort(one.topics);
  }
  const std::string assignor = consumer.preferred_assignor();
  const Assignments targets = assign(is_assignor(assignor) ? assignor : uniform_assignor, members, sizes);
  SQUALL_ASSERT(targets.size() == consumer.members.size(), "every member gets a target assignment");
  for (const auto& [id, target] : targets) {
    if (consumer.targets.contains(id) && consumer.target_of(id) == target) continue;
    protocol::ConsumerGroupTargetAssignmentMemberValue record;
    list_partitions(target, record.topic_partitions);
    (void)write(protocol::ConsumerGroupTargetAssignmentMemberKey{group.id, id}, 0, record);
  }
  protocol::ConsumerGroupTargetAssignmentMetadataValue record;
  record.assignment_epoch = consumer.epoch;
  (void)write(protocol::ConsumerGroupTargetAssignmentMetadataKey{group.id}, 0, record);
}

void GroupCoordinator::move_on(const GroupMoment& at, Group& group, const std::string& id,
                               const std::optional<PartitionSet>& reported) {
  ConsumerMember& member = *group.consumer->find(id);
  if (const auto next = reconcile(*group.consumer, member, reported)) {
    write_current(group, id, *next, member.epoch);
    member.revocation_ends = end_of_time;
    if (member.state == MemberState::unrevoked && !member.is_classic()) {
      member.revocation_ends = at.now + std::chrono::milliseconds{std::max(member.metadata.rebalance_timeout_ms, 1)};
      arm(group, member.revocation_ends);
    }
  }
  note_settled(group);
}

void GroupCoordinator::write_current(Group& group, const std::string& id, const Reconciled& next, std::int32_t previous_epoch) {
  protocol::ConsumerGroupCurrentMemberAssignmentValue record;
  record.member_epoch = next.epoch;
  record.previous_member_epoch = previous_epoch;
  record.state = static_cast<std::int8_t>(next.state);
  list_partitions(next.assigned, record.assigned_partitions);
  list_partitions(next.revoking, record.partitions_pending_revocation);
  // For Kafka's coordinator. Squall derives the same epochs from the sequence of records.
  const ConsumerMember& member = group.consumer->member_named(id);
  for (auto* const topics : {&record.assigned_partitions, &record.partitions_pending_revocation}) {
    for (auto& topic : *topics) {
      auto& epochs = topic.assignment_epochs.emplace();
      for (const std::int32_t index : topic.partitions) {
        const auto since = member.owned_since.find({topic.topic_id, index});
        epochs.push_back(since != member.owned_since.end() && since->second > 0 ? since->second : std::max(next.epoch, 0));
      }
    }
  }
  (void)write(protocol::ConsumerGroupCurrentMemberAssignmentKey{group.id, id}, 0, record);
}

bool GroupCoordinator::has_current_targets(const GroupMoment& at, const ConsumerGroup& consumer) {
  return consumer.epoch == consumer.assignment_epoch && consumer.metadata_hash == hash_of(*at.topics, consumer.subscriptions());
}

void GroupCoordinator::note_settled(Group& group) {
  ConsumerGroup& consumer = *group.consumer;
  if (!consumer.settling || !consumer.is_settled()) return;
  consumer.settling = false;
  effects_.news.push_back({.after = group.written,
                           .stable = true,
                           .group = group.id,
                           .generation = consumer.epoch,
                           .members = consumer.members.size(),
                           .reason = {}});
}

}  // namespace squall::broker
