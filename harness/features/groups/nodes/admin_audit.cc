#include "harness/features/groups/nodes/admin_audit.h"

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

std::string_view consumer_group_state(const LoggedGroup& log) {
  if (log.members.empty()) return "Empty";
  if (log.epoch > log.assignment_epoch) return "Assigning";
  const bool is_reconciled = std::ranges::all_of(log.members, [&](const auto& one) {
    return one.second.epoch == log.epoch && one.second.revoking.empty() && one.second.assigned == log.target_of(one.first);
  });
  return is_reconciled ? "Stable" : "Reconciling";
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

}  // namespace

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

}  // namespace squall::scenarios
