// The members, epochs and deadlines of a KIP-848 group.
#include "sim/features/groups/nodes/consumer_audit.h"

#include "core/protocol/framing.h"
#include "core/protocol/messages/consumer_protocol.h"
#include "sim/features/groups/nodes/conversion.h"

namespace squall::scenarios {
namespace {

void check_classic_metadata(const AuditStep& step, const std::string& id, const LoggedMember& member) {
  const auto& request = *step.request<protocol::JoinGroupRequest>();
  const auto& metadata = member.metadata;
  protocol::Reader reader{request.protocols.front().metadata};
  protocol::ConsumerProtocolSubscription subscription;
  const bool is_recorded = protocol::decode_versioned(reader, subscription) &&
                           subscription.topics == metadata.subscribed_topic_names && !metadata.subscribed_topic_regex &&
                           metadata.instance_id == request.group_instance_id && member.is_classic() &&
                           metadata.classic_member_metadata->session_timeout_ms == request.session_timeout_ms &&
                           metadata.classic_member_metadata->supported_protocols.size() == request.protocols.size() &&
                           (request.rebalance_timeout_ms < 0 || metadata.rebalance_timeout_ms == request.rebalance_timeout_ms);
  step.expect(step.checks.matches_log, is_recorded, "does not record the subscription and settings of {}", id);
}

// An upper bound of the size of the batch that a downgrade would write.
std::size_t classic_record_bytes_max(const AuditStep& step) {
  std::size_t bytes = 192 + step.state.id.size();
  for (const auto& [id, member] : step.log.members) {
    if (!member.is_classic()) continue;
    const auto& metadata = member.metadata;
    bytes +=
        32 + id.size() + metadata.instance_id.value_or("").size() + metadata.client_id.size() + metadata.client_host.size();
    for (const auto& one : metadata.classic_member_metadata->supported_protocols)
      bytes += one.name.size() + one.metadata.size();
    for (const auto& one : member.assigned) bytes += 10 + step.step.at.topics->name_of(one.first).value_or("").size();
  }
  return bytes;
}

}  // namespace

void ConsumerAudit::adopt(const AuditStep& step) {
  *this = {};
  epoch_ = step.log.epoch.value_or(0);
  for (const auto& [id, member] : step.log.members) {
    Timers& timers = renew(step, id, member);
    timers.last_request.reset();
    if (!member.revoking.empty() && !member.is_classic()) timers.revocation_ends = step.now() + timers.rebalance_timeout;
    check_state(step, id);
  }
  check_state(step, {});
  // An upgrade is caused by the heartbeat of a new member.
  std::optional<Caller> caller = caller_of(step);
  if (!caller) return;
  caller->before = step.log.find(caller->id);
  topics_ = subscribed_topics(step);
  topics_may_have_changed_ = false;
  check_targets(step, *topics_);
  check_heartbeat_response(step, *caller, true);
  renew(step, caller->id, *caller->before).connection = step.call().connection;
}

void ConsumerAudit::follow(const AuditStep& step) {
  const std::optional<Caller> caller = caller_of(step);
  const bool members_changed = follow_members(step, caller);
  check_leave(step);
  // A classic heartbeat may start an epoch, which `follow_epoch` accepts only if the topics have changed.
  const bool heartbeat_starts_epoch =
      step.accepted<protocol::HeartbeatRequest>() != nullptr && step.log.epoch.value_or(0) != epoch_;
  follow_epoch(step, members_changed, caller.has_value() || heartbeat_starts_epoch);
  if (caller) follow_caller(step, *caller);
  follow_classic_request(step);
  check_state(step, caller ? caller->id : std::string{});
}

std::optional<ConsumerAudit::Caller> ConsumerAudit::caller_of(const AuditStep& step) {
  Caller caller;
  bool may_replace = false;
  if (const auto* const heartbeat = step.accepted<protocol::ConsumerGroupHeartbeatRequest>()) {
    const auto* const response = step.response<protocol::ConsumerGroupHeartbeatResponse>(step.call().request);
    if (heartbeat->member_epoch < 0 || response == nullptr) return std::nullopt;
    caller.id = heartbeat->member_id.empty() ? response->member_id.value_or("") : heartbeat->member_id;
    if (heartbeat->topic_partitions) caller.reported = assigned_partitions(*heartbeat->topic_partitions);
    may_replace = heartbeat->member_epoch == 0;
  } else if (const auto* const join = step.accepted<protocol::JoinGroupRequest>()) {
    const auto* const response = step.response<protocol::JoinGroupResponse>(step.call().request);
    if (response == nullptr) return std::nullopt;
    caller.id = response->member_id;
    protocol::Reader reader{join->protocols.front().metadata};
    protocol::ConsumerProtocolSubscription subscription;
    if (protocol::decode_versioned(reader, subscription)) {
      caller.reported = assigned_partitions(*step.step.at.topics, subscription.owned_partitions);
    }
    may_replace = join->member_id.empty();
  } else {
    return std::nullopt;
  }
  const LoggedMember* const member = step.log.find(caller.id);
  step.expect(step.checks.membership, member != nullptr, "accepts a request of {}, but has no record of it", caller.id);
  if (member == nullptr) return std::nullopt;
  caller.before = step.change.members_before.contains(caller.id) ? nullptr : member;
  for (const auto& [id, before] : step.change.members_before) {
    if (!before) continue;
    const bool same_instance =
        may_replace && member->metadata.instance_id && before->metadata.instance_id == member->metadata.instance_id;
    if (id != caller.id && !same_instance) continue;
    caller.before = &*before;
    caller.replaces = id != caller.id || before->epoch == broker::static_leaving_epoch;
  }
  return caller;
}

bool ConsumerAudit::follow_members(const AuditStep& step, const std::optional<Caller>& caller) {
  const auto* const heartbeat = step.accepted<protocol::ConsumerGroupHeartbeatRequest>();
  bool removed = false;
  for (const auto& [id, before] : step.change.members_before) {
    check_state(step, id);
    if (step.log.members.contains(id)) {
      const bool is_own_request = (caller && caller->id == id) || (heartbeat != nullptr && heartbeat->member_id == id);
      step.expect(step.checks.membership, is_own_request, "changes {} without a request from it", id);
    } else if (before) {
      const bool is_replaced = caller && caller->before == &*before;
      if (!is_replaced) check_removal(step, id, *before);
      removed = removed || !is_replaced;
      timers_.erase(id);
    }
  }
  const auto is_classic = [](const auto& one) { return one.second.is_classic(); };
  if (removed && step.config.downgrades && !step.log.members.empty() && step.log.members.size() <= step.config.max_size &&
      classic_record_bytes_max(step) <= step.config.record_bytes_max) {
    step.expect(step.checks.rebalances, !std::ranges::all_of(step.log.members, is_classic),
                "has only classic members left, but does not downgrade");
  }
  if (!caller) return removed;
  const auto& metadata = step.log.find(caller->id)->metadata;
  if (metadata.instance_id && (caller->before == nullptr || caller->replaces)) {
    const auto holders = std::ranges::count_if(
        step.log.members, [&](const auto& one) { return one.second.metadata.instance_id == metadata.instance_id; });
    step.expect(step.checks.membership, holders == 1, "has {} members with instance id {}", holders, *metadata.instance_id);
  }
  const auto names_of = [](const protocol::ConsumerGroupMemberMetadataValue& one) {
    return std::set<std::string_view>{one.subscribed_topic_names.begin(), one.subscribed_topic_names.end()};
  };
  return removed || caller->before == nullptr || names_of(caller->before->metadata) != names_of(metadata) ||
         caller->before->metadata.subscribed_topic_regex != metadata.subscribed_topic_regex ||
         caller->before->metadata.server_assignor != metadata.server_assignor;
}

void ConsumerAudit::check_removal(const AuditStep& step, const std::string& id, const LoggedMember& member) const {
  const auto* const heartbeat = step.accepted<protocol::ConsumerGroupHeartbeatRequest>();
  if (heartbeat != nullptr && heartbeat->member_id == id && heartbeat->member_epoch == broker::leaving_epoch) return;
  const auto found = timers_.find(id);
  if (step.leaves(id, member.metadata.instance_id) || found == timers_.end()) return;
  const Timers& timers = found->second;
  const bool session_ended = timers.renewed + timers.session_timeout <= step.now();
  const bool rebalance_ended = std::min({timers.revocation_ends, timers.join_ends, timers.sync_ends}) <= step.now();
  step.expect(step.checks.membership, step.is_tick() && (session_ended || rebalance_ended),
              "evicts {} although no timeout has expired: its session of {} ms was renewed {} ms ago", id,
              to_ms(timers.session_timeout), to_ms(step.now() - timers.renewed));
  if (member.is_classic()) step.host.classic_member_evicted(step.group_id, member.metadata.client_id);
  if (!timers.last_request) return;
  step.host.member_timed_out(
      step.group_id, member.metadata.client_id,
      {session_ended, step.now() - timers.renewed - timers.session_timeout, step.now() - *timers.last_request});
}

void ConsumerAudit::check_leave(const AuditStep& step) {
  if (step.request<protocol::LeaveGroupRequest>() != nullptr) {
    for (const auto& [id, member] : step.log.members) {
      step.expect(step.checks.membership, !step.leaves(id, member.metadata.instance_id), "keeps {}, which has left", id);
    }
  }
  const auto* const request = step.accepted<protocol::ConsumerGroupHeartbeatRequest>();
  if (request == nullptr || request->member_epoch >= 0) return;
  const std::string& id = request->member_id;
  const LoggedMember* const member = step.log.find(id);
  if (request->member_epoch == broker::leaving_epoch) {
    return step.expect(step.checks.membership, member == nullptr, "keeps {}, which has left", id);
  }
  const auto changed = step.change.members_before.find(id);
  const LoggedMember* const before =
      changed != step.change.members_before.end() && changed->second ? &*changed->second : member;
  const bool is_reserved = member != nullptr && member->epoch == broker::static_leaving_epoch &&
                           member->assigned == before->assigned && member->revoking.empty();
  step.expect(step.checks.membership, is_reserved, "does not reserve the assignment of the static member {}, which will return",
              id);
  if (const auto timers = timers_.find(id); timers != timers_.end()) {
    timers->second.revocation_ends = end_of_time;
    timers->second.last_request = step.now();
  }
}

void ConsumerAudit::follow_epoch(const AuditStep& step, bool members_changed, bool reconciles) {
  const std::int32_t epoch = step.log.epoch.value_or(0);
  const std::int32_t before = std::exchange(epoch_, epoch);
  bool may_advance = members_changed || step.change.regexes;
  if (reconciles && (epoch != before || step.change.targets || topics_may_have_changed_)) {
    TopicSizes topics = subscribed_topics(step);
    may_advance = may_advance || topics != topics_;
    check_targets(step, topics);
    topics_ = std::move(topics);
    topics_may_have_changed_ = false;
  } else if (members_changed) {
    topics_.reset();  // the coordinator looks at the remaining members' topics at the next heartbeat
  }
  if (epoch != before) step.host.membership_work(step.group_id);
  step.expect(step.checks.rebalances, epoch == before ? !members_changed : epoch == before + 1 && may_advance,
              "goes from epoch {} to epoch {} when {}", before, epoch,
              may_advance ? "its members, subscriptions or topics change" : "nothing has changed");
  step.expect(step.checks.rebalances, reconciles ? step.log.assignment_epoch == epoch : step.log.assignment_epoch <= epoch,
              "has a target assignment of epoch {} in epoch {}", step.log.assignment_epoch, epoch);
}

void ConsumerAudit::follow_caller(const AuditStep& step, const Caller& caller) {
  const LoggedMember& member = *step.log.find(caller.id);
  check_reconciliation(step, caller);
  if (member.is_classic() && caller.before == nullptr && caller.reported && !caller.reported->empty()) {
    step.host.classic_owner_rejoined(step.group_id, member.metadata.client_id);
  }
  if (caller.replaces) timers_.erase(caller.id);
  Timers& timers = renew(step, caller.id, member);
  if (member.revoking.empty() || member.is_classic()) {
    timers.revocation_ends = end_of_time;
  } else if (caller.before == nullptr || caller.before->revoking != member.revoking) {
    timers.revocation_ends = step.now() + timers.rebalance_timeout;
  }
  if (const auto* const joined = step.response<protocol::JoinGroupResponse>(step.call().request)) {
    step.expect(step.checks.matches_log, joined->generation_id == member.epoch,
                "returns generation {} to {}, whose epoch is {}", joined->generation_id, caller.id, member.epoch);
    check_classic_metadata(step, caller.id, member);
    timers.join_ends = end_of_time;
    timers.sync_ends = step.now() + timers.rebalance_timeout;
  } else {
    check_heartbeat_response(step, caller, std::exchange(timers.connection, step.call().connection) != step.call().connection);
  }
}

// Heartbeat and SyncGroup.
void ConsumerAudit::follow_classic_request(const AuditStep& step) {
  const auto* const heartbeat = step.request<protocol::HeartbeatRequest>();
  const auto* const sync = step.request<protocol::SyncGroupRequest>();
  const bool must_rejoin = step.error == protocol::ErrorCode::rebalance_in_progress;
  if ((heartbeat == nullptr && sync == nullptr) || (step.error != protocol::ErrorCode::none && !must_rejoin)) return;
  const auto found = timers_.find(heartbeat != nullptr ? heartbeat->member_id : sync->member_id);
  if (found == timers_.end()) return;
  Timers& timers = found->second;
  timers.last_request = step.now();
  if (heartbeat != nullptr || !must_rejoin) timers.renewed = step.now();
  if (must_rejoin) {
    timers.join_ends = std::min(timers.join_ends, step.now() + timers.rebalance_timeout);
  } else if (sync != nullptr) {
    timers.sync_ends = end_of_time;
    check_sync_response(step, found->first);
  }
}

ConsumerAudit::Timers& ConsumerAudit::renew(const AuditStep& step, const std::string& id, const LoggedMember& member) {
  Timers& timers = timers_[id];
  const auto& classic = member.metadata.classic_member_metadata;
  timers.session_timeout =
      classic ? member_timeout(classic->session_timeout_ms)
              : step.step.at.setting(step.group_id, "consumer.session.timeout.ms", step.config.consumer_session_timeout);
  timers.rebalance_timeout = member_timeout(member.metadata.rebalance_timeout_ms);
  timers.renewed = step.now();
  timers.last_request = step.now();
  return timers;
}

void ConsumerAudit::check_downgrade(const AuditStep& step) const {
  const auto& remaining = step.state.classic.members;
  for (const auto& [id, before] : step.change.members_before) {
    if (!before) continue;
    if (const auto kept = remaining.find(id); kept != remaining.end()) {
      check_conversion(step, id, *before, kept->second.assignment, kept->second.session_timeout,
                       kept->second.rebalance_timeout);
    } else {
      check_removal(step, id, *before);
    }
    step.expect(step.checks.membership,
                !remaining.contains(id) || (before->is_classic() && !step.leaves(id, before->metadata.instance_id)),
                "keeps {} when it downgrades", id);
  }
  if (remaining.empty()) return;
  step.expect(step.checks.rebalances, step.config.downgrades && step.state.classic.generation == epoch_,
              "downgrades from epoch {} to generation {}, or against its policy", epoch_, step.state.classic.generation);
}

void ConsumerAudit::resume(Instant now, const LoggedGroup& log, Duration session_timeout) {
  for (auto& [id, timers] : timers_) {
    const LoggedMember* const member = log.find(id);
    if (member != nullptr && !member->is_classic()) timers.session_timeout = session_timeout;
    timers.renewed = now;
    if (timers.revocation_ends != end_of_time) timers.revocation_ends = now + timers.rebalance_timeout;
    timers.join_ends = std::max<Instant>(timers.join_ends, now + timers.rebalance_timeout);
    timers.sync_ends = std::max<Instant>(timers.sync_ends, now + timers.rebalance_timeout);
  }
}

Instant ConsumerAudit::deadline() const {
  Instant earliest = end_of_time;
  for (const auto& [id, timers] : timers_) {
    const Instant session_ends = std::max(timers.renewed, timers.last_request.value_or(Instant{})) + timers.session_timeout;
    earliest = std::min({earliest, session_ends, timers.revocation_ends, timers.join_ends, timers.sync_ends});
  }
  return earliest;
}

}  // namespace squall::scenarios
