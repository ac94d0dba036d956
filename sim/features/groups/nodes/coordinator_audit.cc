#include "sim/features/groups/nodes/coordinator_audit.h"

#include "core/base/assert.h"
#include "core/protocol/framing.h"
#include "sim/features/api/history/service_checks.h"
#include "sim/features/groups/nodes/expected_errors.h"
#include "sim/features/groups/nodes/offset_audit.h"

namespace squall::scenarios {
namespace {

void check_classic_description(const AuditStep& step, const ClassicModel& classic,
                               const protocol::DescribeGroupsResponse::DescribedGroup& described) {
  if (described.group_state == "Dead" && classic.members.empty() && !step.log.classic) return;
  const bool is_stable = classic.state == broker::ClassicState::stable;
  const bool same_members = std::ranges::equal(classic.members, described.members, [&](const auto& known, const auto& member) {
    return known.first == member.member_id && known.second.instance == member.group_instance_id &&
           member.member_assignment == (is_stable ? known.second.assignment : ByteBuffer{}) &&
           member.member_metadata.empty() != is_stable;
  });
  step.expect(step.checks.matches_log,
              !step.log.is_consumer_group() && described.group_state == broker::to_string(classic.state) && same_members &&
                  (!is_stable || described.protocol_data == classic.protocol),
              "is {} with {} members, which differs from its description as {} with {}", broker::to_string(classic.state),
              classic.members.size(), described.group_state, described.members.size());
}

void check_consumer_description(const AuditStep& step,
                                const protocol::ConsumerGroupDescribeResponse::DescribedGroup& described) {
  const LoggedGroup& log = step.log;
  const bool same_members = std::ranges::equal(log.members, described.members, [&](const auto& logged, const auto& member) {
    const auto& [id, known] = logged;
    return id == member.member_id && known.epoch == member.member_epoch && known.metadata.instance_id == member.instance_id &&
           known.metadata.subscribed_topic_names == member.subscribed_topic_names &&
           known.is_classic() == (member.member_type == 0) &&
           known.assigned == assigned_partitions(member.assignment.topic_partitions) &&
           log.target_of(id) == assigned_partitions(member.target_assignment.topic_partitions);
  });
  step.expect(step.checks.matches_log,
              described.group_epoch == log.epoch && described.assignment_epoch == log.assignment_epoch && same_members &&
                  described.group_state == consumer_group_state(log),
              "is {} in epoch {} with {} members, which differs from its description as {} in epoch {} with {}",
              consumer_group_state(log), log.epoch.value_or(0), log.members.size(), described.group_state,
              described.group_epoch, described.members.size());
}

void check_offset_deletion(const AuditStep& step, const ClassicModel& classic, const protocol::OffsetDeleteResponse& response) {
  // The log does not have the subscriptions of a classic group that rebalances.
  if (classic.state != broker::ClassicState::empty && classic.state != broker::ClassicState::stable) return;
  for (const auto& topic : response.topics) {
    const bool in_use = step.log.subscribes(topic.name);
    for (const auto& partition : topic.partitions) {
      const bool is_correct =
          in_use ? partition.error_code == to_wire(protocol::ErrorCode::group_subscribed_to_topic)
                 : partition.error_code == 0 && !step.log.offsets.contains({topic.name, partition.partition_index});
      step.expect(step.checks.offsets, is_correct, "{} its offset for {}/{} on request", in_use ? "deletes" : "does not delete",
                  topic.name, partition.partition_index);
    }
  }
}

// Validates the responses to requests that describe or delete a group, or delete its offsets (KIP-229, KIP-496).
// `classic` is the model after the step.
void audit_admin_request(const AuditStep& step, const ClassicModel& classic) {
  if (step.error != protocol::ErrorCode::none || !std::holds_alternative<broker::GroupStep::Request>(step.step.input)) return;
  const broker::GroupRequestId id = step.call().request;
  if (const auto* const described = step.response<protocol::DescribeGroupsResponse::DescribedGroup>(id)) {
    check_classic_description(step, classic, *described);
  }
  if (const auto* const described = step.response<protocol::ConsumerGroupDescribeResponse::DescribedGroup>(id)) {
    check_consumer_description(step, *described);
  }
  if (const auto* const response = step.response<protocol::OffsetDeleteResponse>(id))
    check_offset_deletion(step, classic, *response);
  if (step.request<broker::DeleteGroup>() != nullptr) {
    step.expect(step.checks.offsets, !step.log.has_group_record() && step.log.offsets.empty(),
                "still has records after its deletion");
  }
}

protocol::ErrorCode group_response_error(const broker::GroupAnswer& answer) {
  const auto code = std::visit(
      [](const auto& response) -> std::int16_t {
        if constexpr (requires { response.error_code; }) {
          return response.error_code;
        } else {
          for (const auto& topic : response.topics) {
            for (const auto& partition : topic.partitions) {
              if (partition.error_code != 0) return partition.error_code;
            }
          }
          return 0;
        }
      },
      answer);
  return static_cast<protocol::ErrorCode>(code);
}

// Whether a successful response reports state that a failover must preserve.
bool reports_logged_state(const broker::GroupAnswer& answer, const ClassicModel& classic, const LoggedGroup& log) {
  if (std::holds_alternative<protocol::HeartbeatResponse>(answer)) return false;
  if (log.is_consumer_group()) return true;
  if (std::holds_alternative<protocol::LeaveGroupResponse>(answer)) return false;
  if (std::holds_alternative<protocol::JoinGroupResponse>(answer)) return classic.state == broker::ClassicState::stable;
  return log.classic || !log.offsets.empty() || !log.pending.empty();
}

// Operators and fault triggers rely on these server events.
void check_group_events(const AuditStep& step, std::int32_t generation_before) {
  const bool is_consumer_group = step.log.is_consumer_group();
  const std::int32_t generation = is_consumer_group ? step.log.epoch.value_or(0) : step.state.classic.generation;
  for (const broker::GroupNews& event : step.step.effects.news) {
    if (event.group != step.group_id) continue;
    const bool is_stable = is_consumer_group
                               ? std::ranges::all_of(step.log.members,
                                                     [&](const auto& one) {
                                                       return one.second.epoch == generation &&
                                                              one.second.assigned == step.log.target_of(one.first);
                                                     })
                               : step.state.classic.state == broker::ClassicState::stable;
    const bool is_correct = event.stable ? is_stable && event.generation == generation : event.generation == generation_before;
    step.expect(step.checks.rebalances, is_correct, "reports a wrong {} event for generation {}",
                event.stable ? "group-stable" : "group-rebalancing", event.generation);
  }
}

// A new member's commit can shorten its timeout. So can its heartbeat, which always gets REBALANCE_IN_PROGRESS.
bool only_postpones_deadlines(const AuditStep& step, const ClassicModel& classic) {
  if (const auto* const commit = step.request<protocol::OffsetCommitRequest>()) {
    const auto member = classic.members.find(commit->member_id);
    return member == classic.members.end() || !member->second.is_new;
  }
  return step.request<broker::TransactionalCommit>() != nullptr || step.accepted<protocol::HeartbeatRequest>() != nullptr ||
         (step.request<protocol::ConsumerGroupHeartbeatRequest>() != nullptr && !step.change.membership);
}

// The key of a control record is a version and a type.
bool is_commit_marker(ByteView key) { return key.size() == 4 && load_be<std::int16_t>(key.subspan(2).data()) == 1; }

bool is_fencing_error(protocol::ErrorCode error) {
  using enum protocol::ErrorCode;
  return error == unknown_member_id || error == illegal_generation || error == fenced_member_epoch ||
         error == member_id_required;
}

std::string_view group_request_name(const broker::GroupStep::Request& request) {
  return std::visit(
      []<class Request>(const Request*) -> std::string_view {
        if constexpr (requires { Request::message_name; }) {
          return Request::message_name;
        } else {
          return "request";
        }
      },
      request.body);
}

}  // namespace

void AuditStep::fail(const Check& check, const std::string& problem) const {
  std::string_view code = is_tick() ? "timer" : "state_change";
  if (const auto* const input = std::get_if<broker::GroupStep::Request>(&step.input))
    code = api_finding_code(group_request_name(*input));
  host.fail(check, code, group_id, fmt::format("group \"{}\" {}", group_id, problem));
}

bool CoordinatorAudit::Group::exists() const {
  const bool has_records = log.has_group_record() || !log.offsets.empty() || !log.pending.empty();
  return has_records || classic.model().state != broker::ClassicState::empty || !classic.model().pending.empty();
}

CoordinatorAudit::Groups::value_type* CoordinatorAudit::apply(std::optional<ByteView> key, std::optional<ByteView> value,
                                                              const std::optional<broker::RecordTransaction>& transaction) {
  ++end_offset_;
  if (!key) return nullptr;
  if (transaction && transaction->is_marker) {
    for (auto& [id, group] : groups_) {
      if (group.log.apply_marker(transaction->producer_id.value(), is_commit_marker(*key))) group.log.end_offset = end_offset_;
    }
    return nullptr;
  }
  const auto decoded_key = protocol::decode_group_key(*key);
  constexpr std::int16_t first_extension_type = 10;  // share groups and streams groups have types 10 to 15, and 17 or more
  constexpr std::int16_t regular_expression_type = 16;
  const std::int16_t type = decoded_key ? load_be<std::int16_t>(key->data()) : first_extension_type;
  if (!decoded_key || (type >= first_extension_type && type != regular_expression_type)) return nullptr;
  auto& entry = *groups_.try_emplace(group_id_of(*decoded_key)).first;
  Group& group = entry.second;
  group.log.end_offset = end_offset_;
  group.change.is_replay = is_replaying_;
  const auto* const offset_key = std::get_if<protocol::OffsetCommitKey>(&*decoded_key);
  if (!value) {
    group.log.apply(*decoded_key, nullptr, group.change);
  } else if (const auto decoded = protocol::decode_group_value(load_be<std::int16_t>(key->data()), *value)) {
    if (transaction && offset_key != nullptr) {
      group.log.apply_pending(transaction->producer_id.value(), {offset_key->topic, offset_key->partition},
                              std::get<protocol::OffsetCommitValue>(*decoded), group.change);
    } else {
      group.log.apply(*decoded_key, &*decoded, group.change);
    }
  }
  return &entry;
}

void CoordinatorAudit::replay(std::int64_t offset, std::optional<ByteView> key, std::optional<ByteView> value,
                              const std::optional<broker::RecordTransaction>& transaction) {
  end_offset_ = offset;
  auto* const entry = apply(key, value, transaction);
  if (entry == nullptr) return;
  // After an unclean election, the coordinator that ended the group may not have had all of this replica's records.
  if (entry->second.change.ends_consumer_group) entry->second.log.clear_consumer_group();
  if (entry->second.change.ends_classic_group) entry->second.log.classic.reset();
  entry->second.change = {};
}

void CoordinatorAudit::copy_replay(const CoordinatorAudit& other) {
  SQUALL_ASSERT(is_replaying_ && other.is_replaying_, "a load depends only on the log");
  groups_ = other.groups_;
  end_offset_ = other.end_offset_;
}

void CoordinatorAudit::log_ends_at(std::int64_t offset, const std::function<bool(std::int64_t)>& has_record_from) {
  const bool is_complete = end_offset_ == offset || (end_offset_ < offset && has_record_from && !has_record_from(end_offset_));
  host_.expect(checks_.matches_log, is_complete, "partial_load",
               "the coordinator loads up to offset {}, but the log ends at {}", end_offset_, offset);
  end_offset_ = offset;
}

AuditStep CoordinatorAudit::view(const broker::GroupStep& step, const Groups::value_type& group) const {
  static const broker::GroupCoordinator::Group absent;
  const auto found = step.coordinator.groups().find(group.first);
  return {.step = step,
          .config = config_,
          .checks = checks_,
          .host = host_,
          .group_id = group.first,
          .state = found == step.coordinator.groups().end() ? absent : found->second,
          .log = group.second.log,
          .change = group.second.change};
}

void CoordinatorAudit::stepped(const broker::GroupStep& step) {
  is_replaying_ = false;
  if (const auto* const request = std::get_if<broker::GroupStep::Request>(&step.input)) return audit_request(step, *request);
  if (const auto* const marker = std::get_if<broker::GroupStep::Marker>(&step.input)) return audit_marker(step, *marker);
  if (const auto* const extension = std::get_if<broker::GroupStep::Extension>(&step.input)) {
    for (const broker::GroupRecord& record : step.effects.records) apply(record.key, record.value, std::nullopt);
    if (extension->request != 0) required_[extension->request] = end_offset_;
    return;
  }
  const bool is_load = std::holds_alternative<broker::GroupStep::Loaded>(step.input);
  std::vector<std::pair<Group*, std::optional<protocol::GroupMetadataValue>>> classic_before;
  for (auto& [id, group] : groups_) {
    if (is_load && !group.log.is_consumer_group()) classic_before.emplace_back(&group, group.log.classic);
  }
  const auto* const tick = std::get_if<broker::GroupStep::Tick>(&step.input);
  const broker::GroupIds* slice = tick == nullptr ? nullptr : tick->groups;
  if (const auto* const deleted = std::get_if<broker::GroupStep::TopicsDeleted>(&step.input)) slice = deleted->groups;
  for (const broker::GroupRecord& record : step.effects.records) {
    const auto* const entry = apply(record.key, record.value, step.effects.transaction);
    if (slice != nullptr && entry != nullptr)
      view(step, *entry).expect(checks_.matches_log, slice->contains(entry->first), "is changed by a slice of other groups");
  }
  // Tombstones of stale records do not change or delete the group.
  for (const auto& [group, before] : classic_before) {
    if (group->log.classic == before) group->change.membership = group->change.group_tombstone = false;
  }
  const bool is_retention_due = retention_check_ <= step.at.now;
  const bool checks_retention = tick != nullptr && (slice == nullptr ? is_retention_due : tick->checks_retention);
  if (is_load || (checks_retention && is_retention_due))
    retention_check_ = step.at.now + config_.offsets_retention_check_interval;
  if (checks_retention && slice != nullptr) audit_retention_slice(*slice);
  for (auto& entry : groups_) {
    if (slice != nullptr && !slice->contains(entry.first)) continue;
    const AuditStep audited = view(step, entry);
    audit_group(audited, entry.second);
    if (checks_retention) audit_offset_expiry(audited, entry.second.classic.model());
    audited.expect(checks_.timeouts, step.coordinator.next_deadline() <= retention_check_,
                   "has no timer for its retention check");
    entry.second.change = {};
  }
  note_responses(step);
}

// Slices visit the groups in order, so one that goes back starts the next check.
void CoordinatorAudit::audit_retention_slice(const broker::GroupIds& slice) {
  if (!slice.empty()) {
    if (!retention_reached_ || *slice.begin() <= *retention_reached_) {
      host_.expect(checks_.offsets, retention_left_.empty(), "partial_retention_check",
                   "a retention check skips {} of the groups with offsets", retention_left_.size());
      for (const auto& [id, group] : groups_) retention_left_.insert(id);
    }
    retention_reached_ = *slice.rbegin();
  }
  std::erase_if(retention_left_,
                [&](const std::string& id) { return slice.contains(id) || groups_.at(id).log.offsets.empty(); });
}

void CoordinatorAudit::audit_request(const broker::GroupStep& step, const broker::GroupStep::Request& request) {
  using protocol::ErrorCode;
  auto& entry = *groups_.try_emplace(std::visit([](const auto* one) { return one->group_id; }, request.body)).first;
  Group& group = entry.second;
  const std::optional<ErrorCode> expected = expected_group_error(request, config_, group.classic.model(), group.log);
  for (const broker::GroupRecord& record : step.effects.records) apply(record.key, record.value, step.effects.transaction);
  AuditStep audited = view(step, entry);
  const auto reply = std::ranges::find(step.effects.replies, request.call->request, &broker::GroupReply::request);
  const bool is_answered = reply != step.effects.replies.end();
  if (is_answered) audited.error = group_response_error(reply->answer);

  const bool is_join = audited.request<protocol::JoinGroupRequest>() != nullptr;
  const bool may_wait = !group.log.is_consumer_group() && (is_join || audited.request<protocol::SyncGroupRequest>() != nullptr);
  audited.expect(checks_.answered, is_answered || may_wait, "does not respond to a request of {}", request.call->client_id);
  ErrorCode error = audited.error == ErrorCode::group_id_not_found ? ErrorCode::unknown_member_id : audited.error;
  // Before version 9, a commit for a group that does not exist fails as if its generation were over.
  const bool is_old_commit = audited.request<protocol::OffsetCommitRequest>() != nullptr && request.call->version < 9 &&
                             error == ErrorCode::illegal_generation && !step.coordinator.groups().contains(entry.first);
  const bool is_old_transactional_commit = audited.request<broker::TransactionalCommit>() != nullptr &&
                                           request.call->version < 6 && error == ErrorCode::illegal_generation &&
                                           !step.coordinator.groups().contains(entry.first);
  if (is_old_commit || is_old_transactional_commit) error = ErrorCode::unknown_member_id;
  if (expected && !(error == ErrorCode::unknown_server_error && audited.record_may_not_fit())) {
    audited.expect(checks_.errors, error == *expected, "responds to a {} of {} with {} instead of {}",
                   group_request_name(request), request.call->client_id, protocol::to_string(audited.error),
                   protocol::to_string(*expected));
  }
  if (is_join || is_fencing_error(error)) host_.membership_work(entry.first);
  audit_group(audited, group);
  group.change = {};
  waiting_[request.call->request] = &group;
  note_responses(step);
}

void CoordinatorAudit::audit_marker(const broker::GroupStep& step, const broker::GroupStep::Marker& input) {
  const broker::GroupEffects& effects = step.effects;
  const bool is_written = effects.records.size() == 1 && effects.transaction && effects.transaction->is_marker &&
                          effects.transaction->producer_id == input.marker->producer_id &&
                          effects.transaction->producer_epoch == input.marker->producer_epoch &&
                          is_commit_marker(effects.records.front().key) == input.marker->commit;
  if (!is_written)
    return host_.fail(checks_.offsets, "wrong_marker", {},
                      "the coordinator does not write a transaction marker as it was sent");
  apply(effects.records.front().key, effects.records.front().value, effects.transaction);
  required_[input.request] = end_offset_;
  for (auto& entry : groups_) {
    if (!entry.second.exists()) entry.second.classic.forget();
    if (entry.second.log.end_offset == end_offset_) audit_offsets(view(step, entry), entry.second.classic.model());
  }
}

void CoordinatorAudit::audit_group(const AuditStep& step, Group& group) {
  const bool is_consumer_group = group.log.is_consumer_group();
  const bool was_consumer_group = std::exchange(group.is_consumer_group, is_consumer_group);
  const bool is_join = step.request<protocol::JoinGroupRequest>() != nullptr;
  const std::int32_t generation_before = was_consumer_group ? group.consumer.epoch() : group.classic.model().generation;
  if (std::holds_alternative<broker::GroupStep::Loaded>(step.step.input)) {
    is_consumer_group ? group.consumer.adopt(step) : group.classic.adopt(step);
  } else if (is_consumer_group == was_consumer_group) {
    is_consumer_group ? group.consumer.follow(step) : group.classic.follow(step);
  } else if (is_consumer_group) {
    group.classic.check_upgrade(step);
    host_.group_upgraded(step.group_id, generation_before);
    group.classic.reset(0);
    group.consumer.adopt(step);
  } else {
    // A JoinGroup converts a group without members.
    if (!is_join) group.consumer.check_downgrade(step);
    step.expect(checks_.membership, !is_join || group.change.members_before.empty(), "drops its members for a JoinGroup");
    group.classic.reset(group.consumer.epoch());
    is_join ? group.classic.follow(step) : group.classic.adopt(step);
    group.consumer = {};
  }
  if (!std::holds_alternative<broker::GroupStep::Loaded>(step.step.input)) check_group_events(step, generation_before);
  audit_offsets(step, group.classic.model());
  audit_admin_request(step, group.classic.model());
  if (group.change.group_tombstone && !group.log.has_group_record()) {
    const bool is_deleted = (step.is_tick() || step.request<broker::DeleteGroup>() != nullptr) && group.log.offsets.empty();
    step.expect(checks_.offsets, is_deleted || (is_join && was_consumer_group), "is deleted although it is in use");
    if (!is_join) group.classic.reset(0);
    host_.group_deleted(step.group_id);
  }
  if (!group.exists()) group.classic.forget();
  if (only_postpones_deadlines(step, group.classic.model())) return;
  const Instant due = std::min(group.classic.deadline(), group.consumer.deadline());
  if (due == end_of_time) return;
  step.expect(checks_.timeouts, step.step.coordinator.next_deadline() <= due,
              "has no timer for a session or rebalance timeout that expires in {} ms", to_ms(due - step.now()));
  step.expect(checks_.timeouts, !step.is_tick() || due >= step.now(),
              "ignores a session or rebalance timeout that expired {} ms ago", to_ms(step.now() - due));
}

void CoordinatorAudit::note_responses(const broker::GroupStep& step) {
  for (const broker::GroupReply& reply : step.effects.replies) {
    const auto waiting = waiting_.find(reply.request);
    if (waiting == waiting_.end()) {
      host_.fail(checks_.answered, "second_response", {}, "the coordinator responds twice to a request");
      continue;
    }
    const Group& group = *waiting->second;
    const bool is_durable = group_response_error(reply.answer) == protocol::ErrorCode::none &&
                            reports_logged_state(reply.answer, group.classic.model(), group.log);
    required_[reply.request] = is_durable ? group.log.end_offset : 0;
    waiting_.erase(waiting);
  }
}

std::optional<std::int64_t> CoordinatorAudit::take_required_offset(broker::GroupRequestId request) {
  const auto node = required_.extract(request);
  return node ? std::optional{node.mapped()} : std::nullopt;
}

void CoordinatorAudit::check_committed(std::int64_t required, std::int64_t high_watermark) {
  committed_end_ = std::max(committed_end_, required);
  host_.expect(checks_.committed, required <= high_watermark, "uncommitted_response",
               "a response reports records up to offset {}, but the high watermark is {}", required, high_watermark);
}

void CoordinatorAudit::resume(const broker::GroupMoment& at) {
  for (auto& [id, group] : groups_) {
    group.classic.resume(at.now);
    group.consumer.resume(at.now, group.log, at.setting(id, "consumer.session.timeout.ms", config_.consumer_session_timeout));
  }
}

void CoordinatorAudit::topics_changed() {
  for (auto& [id, group] : groups_) group.consumer.topics_changed();
}

Instant CoordinatorAudit::deadline() const {
  Instant earliest = end_of_time;
  for (const auto& [id, group] : groups_) earliest = std::min({earliest, group.classic.deadline(), group.consumer.deadline()});
  return earliest;
}

}  // namespace squall::scenarios
