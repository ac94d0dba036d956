#include "sim/features/servers/group_tombstones.h"

#include <algorithm>
#include <variant>

#include "broker/config/config.h"
#include "core/protocol/api.h"
#include "core/protocol/framing.h"
#include "core/protocol/internal_topics.h"
#include "sim/features/groups/history/group_checks.h"
#include "sim/features/groups/nodes/coordinator_checks.h"
#include "sim/features/servers/audits/group_rules.h"
#include "sim/features/transactions/history/transaction_checks.h"
#include "sim/targets/server_programs.h"

namespace squall::scenarios {

void GroupTombstones::appended(const SegmentAppend& append) {
  if (log_subject(append.log).topic != protocol::offsets_topic_name) return;
  Replica& replica = replicas_[{append.server, append.log}];
  if (const auto truncated = replica.batches.lower_bound(append.batch.base_offset()); truncated != replica.batches.end()) {
    replica.batches.erase(truncated, replica.batches.end());
    replica.groups.clear();
    for (const auto& [base, bytes] : replica.batches) apply(replica, protocol::RecordBatchView{bytes});
  }
  replica.batches[append.batch.base_offset()].assign(append.batch.bytes().begin(), append.batch.bytes().end());
  for (const auto& [id, effect] : apply(replica, append.batch)) {
    if (!append.by_leader) continue;
    report(append, id, replica.groups[id], effect);
    if (effect.change.membership)
      check_stored_group(scope_, id, replica.groups[id], effect.change.group_tombstone ? std::nullopt : effect.epoch_before);
  }
}

// Kafka may give out the new group's first generation before it has written the old group's tombstones.
void GroupTombstones::logged(NodeIndex server, std::string_view line) {
  constexpr std::string_view label = "[GroupId ";
  const std::size_t start = line.find(label);
  const std::size_t end = line.rfind("] Converted the empty consumer group to a classic group");
  if (end == std::string_view::npos || start >= end) return;
  const std::string id{line.substr(start + label.size(), end - start - label.size())};
  const bool has_stored_members = std::ranges::any_of(replicas_, [&](const auto& replica) {
    const auto group = replica.second.groups.find(id);
    return replica.first.first == server && group != replica.second.groups.end() && !group->second.members.empty();
  });
  // The last member's departure is answered only once it is stored.
  if (!has_stored_members || cluster_.target.server_programs()->has_pending_request(
                                 server, protocol::ApiKey::consumer_group_heartbeat, cluster_.now()))
    groups_.deleted(id, cluster_.now());
}

std::map<std::string, GroupTombstones::Effect> GroupTombstones::apply(Replica& replica,
                                                                      const protocol::RecordBatchView& batch) {
  std::map<std::string, Effect> effects;
  const std::int64_t producer = batch.producer_id().value();
  for_each_record(batch, [&](const protocol::RecordView& record) {
    if (batch.is_control()) {
      const bool commits = protocol::control_type_of(record) == protocol::ControlType::commit;
      for (auto& [id, group] : replica.groups) group.apply_marker(producer, commits);
      return;
    }
    const ByteView key_bytes = record.key.value_or(ByteView{});
    const auto key = protocol::decode_group_key(key_bytes);
    if (!key) return;
    LoggedGroup& group = replica.groups[group_id_of(*key)];
    const auto [entry, is_first] = effects.try_emplace(group_id_of(*key));
    Effect& effect = entry->second;
    if (is_first) effect.epoch_before = group.epoch;
    group.end_offset = record.offset.value() + 1;
    const auto* const offset = std::get_if<protocol::OffsetCommitKey>(&*key);
    if (!record.value) {
      if (offset != nullptr && group.subscribes(offset->topic)) effect.deletes_subscribed_offset = true;
      if (std::holds_alternative<protocol::GroupMetadataKey>(*key) && group.classic && !group.classic->members.empty())
        effect.upgraded_generation = group.classic->generation;
      group.apply(*key, nullptr, effect.change);
    } else if (const auto value = protocol::decode_group_value(load_be<std::int16_t>(key_bytes.data()), *record.value)) {
      if (offset == nullptr || !batch.is_transactional()) return group.apply(*key, &*value, effect.change);
      group.apply_pending(producer, {offset->topic, offset->partition}, std::get<protocol::OffsetCommitValue>(*value),
                          effect.change);
    }
  });
  return effects;
}

bool GroupTombstones::report_offsets(const SegmentAppend& append, const std::string& id, const Effect& effect) {
  const auto is_pending = [&](protocol::ApiKey api) {
    return cluster_.target.server_programs()->has_pending_request(append.server, api, cluster_.now());
  };
  bool is_permitted = true;
  for (const auto& [key, value, empty_since_ms] : effect.change.offsets_deleted) {
    const std::int64_t retention_ms = cluster_.server_at(append.server)->config->integer("offsets.retention.minutes") * 60'000;
    const std::int64_t ends_ms =
        value.expire_timestamp >= 0 ? value.expire_timestamp : empty_since_ms.value_or(value.commit_timestamp) + retention_ms;
    const bool has_expired = append.batch.max_timestamp_ms() >= ends_ms && !effect.deletes_subscribed_offset;
    const bool may_go =
        has_expired || is_pending(protocol::ApiKey::offset_delete) || is_pending(protocol::ApiKey::delete_groups);
    // The deletion of a topic removes its offsets too.
    if (scope_.is_permanent(key.first) && !scope_.has_lost_track()) {
      Check{scope_.checks, group_offsets_retained_check}.expect(
          may_go, "deleted_early", {.topic = key.first, .partition = key.second, .group = id},
          "{} deletes the offset of group \"{}\" in {}/{}, which has not expired, and no request asks for that",
          cluster_.node_names[append.server], id, key.first, key.second);
    }
    if (may_go) {
      groups_.commits.expired(id, groups_.history.partition_id(key.first, key.second), cluster_.now());
      transactions_.offsets_expired(id);
    } else {
      is_permitted = false;
    }
  }
  return is_permitted;
}

void GroupTombstones::report(const SegmentAppend& append, const std::string& id, const LoggedGroup& group,
                             const Effect& effect) {
  if (!report_offsets(append, id, effect)) return;
  if (effect.upgraded_generation) {
    if (group.is_consumer_group()) groups_.released.upgraded(id, *effect.upgraded_generation);
  } else if (effect.change.group_tombstone) {
    // An empty group also starts again when it changes its protocol. A downgrade with members keeps the generation.
    if (!group.classic || group.classic->members.empty()) groups_.deleted(id, cluster_.now());
  } else {
    for (const auto& [member, before] : effect.change.members_before) {
      const LoggedMember* const after = group.find(member);
      if (before && before->is_classic() && after == nullptr) groups_.released.evicted(id, before->metadata.client_id);
      if (!before && after != nullptr && after->is_classic()) groups_.released.admitted(id, after->metadata.client_id);
    }
  }
}

}  // namespace squall::scenarios
