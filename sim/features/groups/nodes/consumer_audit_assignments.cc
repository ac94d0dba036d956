// The target assignment of a KIP-848 group, and each member's reconciliation with it.
#include <iterator>
#include <limits>

#include "sim/features/groups/nodes/consumer_audit.h"
#include "sim/features/groups/nodes/conversion.h"

namespace squall::scenarios {
namespace {

bool same_partitions(const AssignedPartitions& logged, const broker::PartitionSet& held) {
  return std::ranges::equal(logged, held, [](const auto& left, const broker::GroupPartition& right) {
    return left.first == right.topic && left.second == right.index;
  });
}

// A member that does not report its partitions may own any of them.
bool may_own_any(const std::optional<AssignedPartitions>& reported, const AssignedPartitions& partitions) {
  return std::ranges::any_of(partitions, [&](const auto& one) { return !reported || reported->contains(one); });
}

void check_regexes(const AuditStep& step, const std::set<std::string>& used) {
  const bool are_resolved = std::ranges::equal(used, step.log.regexes, [&](const std::string& regex, const auto& logged) {
    const auto matching = step.step.at.topics->matching(regex);
    return regex == logged.first && matching && std::ranges::equal(*matching, logged.second);
  });
  step.expect(step.checks.assignments, are_resolved, "has not resolved its members' regular expressions to the current topics");
}

// The range assignor balances each topic by itself.
void check_ranges(const AuditStep& step) {
  std::map<std::string, std::set<std::ptrdiff_t>> counts;
  for (const auto& [id, member] : step.log.members) {
    for (const std::string& name : step.log.topics_of(member)) {
      const auto topic = step.step.at.topics->find(name);
      if (topic)
        counts[name].insert(std::ranges::count(step.log.target_of(id), topic->id, &AssignedPartitions::value_type::first));
    }
  }
  for (const auto& [name, sizes] : counts) {
    step.expect(step.checks.assignments, *sizes.rbegin() <= *sizes.begin() + 1, "has unbalanced ranges of topic {}", name);
  }
}

}  // namespace

ConsumerAudit::TopicSizes ConsumerAudit::subscribed_topics(const AuditStep& step) {
  std::set<std::string> names;
  for (const auto& [id, member] : step.log.members) names.merge(step.log.topics_of(member));
  TopicSizes sizes;
  for (const std::string& name : names) {
    if (const auto topic = step.step.at.topics->find(name)) sizes[topic->id] = topic->partitions;
  }
  return sizes;
}

// Compares the group, and the member `id` unless that is empty.
void ConsumerAudit::check_state(const AuditStep& step, const std::string& id) {
  const auto& group = step.state.consumer;
  const LoggedGroup& log = step.log;
  const bool same_group = group && group->epoch == log.epoch.value_or(0) && group->assignment_epoch == log.assignment_epoch &&
                          group->members.size() == log.members.size() && !log.classic &&
                          log.targets.size() <= log.members.size();
  step.expect(step.checks.matches_log, same_group, "has epoch {} and {} members, but its log has epoch {} and {}",
              group ? group->epoch : -1, group ? group->members.size() : 0, log.epoch.value_or(0), log.members.size());
  const LoggedMember* const logged = log.find(id);
  if (!group || logged == nullptr) return;
  const auto found = group->members.find(id);
  const bool same_member =
      found != group->members.end() && found->second.metadata == logged->metadata && found->second.epoch == logged->epoch &&
      found->second.previous_epoch == logged->previous_epoch && same_partitions(logged->assigned, found->second.assigned) &&
      same_partitions(logged->revoking, found->second.revoking) && same_partitions(log.target_of(id), group->target_of(id));
  step.expect(step.checks.matches_log, same_member, "has another state for {} than its log", id);
}

void ConsumerAudit::check_targets(const AuditStep& step, const TopicSizes& topics) {
  std::vector<AssignedPartitions::value_type> all;
  std::size_t fewest = std::numeric_limits<std::size_t>::max();
  std::size_t most = 0;
  bool must_balance = true;  // the uniform assignor, with equal subscriptions
  bool all_want_ranges = true;
  std::set<std::string> regexes;
  for (const auto& [id, member] : step.log.members) {
    std::set<Uuid> subscribed;
    for (const std::string& name : step.log.topics_of(member)) {
      if (const auto topic = step.step.at.topics->find(name)) subscribed.insert(topic->id);
    }
    const AssignedPartitions& target = step.log.target_of(id);
    if (member.metadata.subscribed_topic_regex) regexes.insert(*member.metadata.subscribed_topic_regex);
    all_want_ranges = all_want_ranges && member.metadata.server_assignor == "range";
    const bool is_subscribed = std::ranges::all_of(target, [&](const auto& one) {
      return subscribed.contains(one.first) && one.second >= 0 && one.second < topics.at(one.first);
    });
    step.expect(step.checks.assignments, is_subscribed, "has a target for {} with a partition outside its subscription", id);
    all.insert(all.end(), target.begin(), target.end());
    fewest = std::min(fewest, target.size());
    most = std::max(most, target.size());
    must_balance = must_balance && subscribed.size() == topics.size() && member.metadata.server_assignor != "range";
  }
  check_regexes(step, regexes);
  if (all_want_ranges && step.change.targets) check_ranges(step);
  std::size_t partitions = 0;
  for (const auto& [topic, count] : topics) partitions += static_cast<std::size_t>(count);
  std::ranges::sort(all);
  step.expect(step.checks.assignments, std::ranges::adjacent_find(all) == all.end(), "has a partition in two members' targets");
  step.expect(step.checks.assignments, all.size() == partitions, "has a target of {} partitions, but subscribes to {}",
              all.size(), partitions);
  if (must_balance && step.change.targets && !all.empty()) {
    step.expect(step.checks.assignments, most <= fewest + 1, "has an unbalanced target: {} to {} partitions per member", fewest,
                most);
  }
}

// A member first revokes what is not in its target, and keeps its epoch until it confirms that. It then moves to the assignment
// epoch, and receives every partition of its target that no other member owns.
void ConsumerAudit::check_reconciliation(const AuditStep& step, const Caller& caller) {
  const LoggedMember& member = *step.log.find(caller.id);
  const AssignedPartitions& target = step.log.target_of(caller.id);
  if (caller.before == &member && member.epoch == step.log.assignment_epoch && member.revoking.empty() &&
      member.assigned == target) {
    return step.pass(step.checks.assignments);
  }
  LoggedMember expected;
  if (caller.before != nullptr) expected.assigned = caller.before->assigned;
  if (caller.before != nullptr && !caller.replaces) {
    expected.epoch = caller.before->epoch;
    expected.revoking = caller.before->revoking;
  }
  const std::int32_t epoch_before = expected.epoch;
  if (!may_own_any(caller.reported, expected.revoking)) {
    AssignedPartitions surplus;
    std::ranges::set_difference(expected.assigned, target, std::inserter(surplus, surplus.end()));
    if (may_own_any(caller.reported, surplus)) {
      if (!expected.revoking.empty()) ++expected.epoch;
      std::erase_if(expected.assigned, [&](const auto& one) { return surplus.contains(one); });
      expected.revoking = std::move(surplus);
    } else {
      expected.epoch = step.log.assignment_epoch;
      expected.assigned = step.log.available_to(caller.id);
      expected.revoking.clear();
    }
  }
  step.expect(
      step.checks.assignments,
      member.epoch == expected.epoch && member.assigned == expected.assigned && member.revoking == expected.revoking,
      "leaves {} in epoch {} with {} partitions and {} to revoke; its target and the other owners require epoch {} with "
      "{} and {}",
      caller.id, member.epoch, member.assigned.size(), member.revoking.size(), expected.epoch, expected.assigned.size(),
      expected.revoking.size());
  step.expect(step.checks.matches_log, member.epoch == epoch_before || member.previous_epoch == epoch_before,
              "records {} as the previous epoch of {}, which had epoch {}", member.previous_epoch, caller.id, epoch_before);
}

void ConsumerAudit::check_heartbeat_response(const AuditStep& step, const Caller& caller, bool new_connection) {
  const auto& request = *step.request<protocol::ConsumerGroupHeartbeatRequest>();
  const auto& response = *step.response<protocol::ConsumerGroupHeartbeatResponse>(step.call().request);
  const LoggedMember& member = *step.log.find(caller.id);
  const auto& metadata = member.metadata;
  const bool is_recorded =
      !member.is_classic() && (!request.instance_id || request.instance_id == metadata.instance_id) &&
      (!request.subscribed_topic_names || *request.subscribed_topic_names == metadata.subscribed_topic_names) &&
      (!request.subscribed_topic_regex || *request.subscribed_topic_regex == metadata.subscribed_topic_regex.value_or("")) &&
      (!request.server_assignor || request.server_assignor == metadata.server_assignor) &&
      (request.rebalance_timeout_ms < 0 || request.rebalance_timeout_ms == metadata.rebalance_timeout_ms);
  step.expect(step.checks.matches_log, is_recorded, "does not record the subscription and settings of {}", caller.id);
  const bool matches =
      response.member_epoch == member.epoch && response.member_id == caller.id &&
      response.heartbeat_interval_ms == to_ms(step.step.at.setting(step.group_id, "consumer.heartbeat.interval.ms",
                                                                   step.config.consumer_heartbeat_interval)) &&
      (!response.assignment || assigned_partitions(response.assignment->topic_partitions) == member.assigned);
  step.expect(step.checks.matches_log, matches,
              "returns another epoch, assignment or heartbeat interval to {} than it has stored", caller.id);
  const bool is_full = request.rebalance_timeout_ms >= 0 &&
                       (request.subscribed_topic_names || request.subscribed_topic_regex) && request.topic_partitions;
  const bool changed = caller.before == nullptr || caller.before->assigned != member.assigned;
  step.expect(step.checks.assignments,
              response.assignment || !(is_full || changed || new_connection || request.member_epoch == 0),
              "omits the assignment from its response to {}, which may not know it", caller.id);
}

void ConsumerAudit::check_sync_response(const AuditStep& step, const std::string& id) {
  const auto* const response = step.response<protocol::SyncGroupResponse>(step.call().request);
  const LoggedMember* const member = step.log.find(id);
  if (response == nullptr || member == nullptr) return;
  const bool matches = encodes_assignment(*step.step.at.topics, response->assignment, *member);
  step.expect(step.checks.matches_log, matches, "returns another assignment to {} than it has stored", id);
}

}  // namespace squall::scenarios
