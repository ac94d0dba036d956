// The exact rules for generations, targets, member settings and loads.
#include <tuple>

#include "sim/components/groups/exact_rules.h"

namespace squall::components::groups_search {
namespace {

auto settings_of(const Member& member) {
  return std::tie(member.instance, member.client, member.regex, member.assignor, member.protocols, member.topics,
                  member.session, member.rebalance);
}

Names subscribed_partitions(const Transition& step) {
  Names topics;
  for (const auto& [id, member] : step.after.members) topics.insert(member.subscription.begin(), member.subscription.end());
  return step.world.partitions_of(topics);
}

// Documented difference: the name decides a tie.
std::string voted_protocol(const Group& group) {
  std::map<std::string, std::int32_t> votes{{"", 0}};
  for (const auto& [id, member] : group.members) {
    const auto first = std::ranges::find_if(member.protocols, [&](const std::string& name) { return group.all_support(name); });
    if (first != member.protocols.end()) ++votes[*first];
  }
  return std::ranges::max_element(votes, {}, [](const auto& one) { return one.second; })->first;
}

void check_classic_timers(const Transition& step) {
  const Group& before = step.before;
  const Micros now = step.world.now;
  if (const auto& delay = before.initial_delay) {
    const bool continues =
        step.request != nullptr || now < before.join_ends || (delay->member_arrived && delay->left > Duration{0});
    step.run.expect_equal(step.after.initial_delay.has_value(), continues, "description", "the initial delay");
  }
  // The end of a session starts a rebalance, which cancels the sync timer.
  const auto has_expired = [&](const auto& one) { return one.second.session_ends <= now; };
  if (step.request != nullptr || now < before.sync_ends || std::ranges::any_of(before.members, has_expired)) return;
  for (const auto& [id, member] : before.members)
    step.run.expect(!member.owes_sync || !step.after.members.contains(id), "description", "{} stays without a SyncGroup", id);
}

void check_classic_generation(const Transition& step) {
  const auto& [run, world, before, after, request, responses, facts] = step;
  const bool advances = after.epoch != before.epoch;
  const bool is_recorded_phase = after.phase == Phase::empty || after.phase == Phase::stable;
  run.expect(is_recorded_phase || before.is_consumer || after.record == before.record, "record",
             "a rebalance changes the record");
  if (after.exists && after.phase == Phase::empty && !after.record) {  // Squall: no record before the first generation
    const bool is_deleted = step.accepts(Api::delete_group);
    run.expect(is_deleted || (!advances && (before.phase == Phase::empty || after.epoch == 0)), "record",
               "generation {} has no record", after.epoch);
  }
  if (after.phase != Phase::preparing_rebalance || before.is_consumer)
    run.expect(after.protocol == voted_protocol(after) || (before.members.empty() && !advances), "description",
               "{} lost the vote", after.protocol);
  for (const auto& [id, member] : after.members) {
    const std::string former = step.former_id(id);
    if (former.empty() || before.is_consumer) continue;
    const bool has_joined = before.members.at(former).join != 0 || (step.accepts(Api::join) && step.sender() == id);
    run.expect(!advances || has_joined || !member.instance.empty(), "description", "{} stays without a JoinGroup", id);
    if (former == before.leader && after.phase != Phase::preparing_rebalance && (has_joined || !advances))
      run.expect_equal(after.leader, id, "illegal_choice", "the leader");
    if (former != id && before.phase == Phase::stable) {
      run.expect((after.phase == Phase::stable) == (voted_protocol(after) == before.protocol), "description",
                 "the group is {} after the return of {}", after.state, member.instance);
    }
  }
}

void check_conversion(const Transition& step) {
  for (const auto& [id, member] : step.after.members) {
    if (!step.before.members.contains(id) || !member.is_classic()) continue;
    const bool has_epoch = !step.after.is_consumer || member.previous_epoch == step.before.epoch;
    step.run.expect(has_epoch && settings_of(member) == settings_of(step.before.members.at(id)), "description",
                    "the conversion changes {}", id);
  }
  if (step.after.is_consumer) {
    step.facts.subscribed_partitions.clear();
    for (auto& [offset, epoch] : step.facts.commit_epochs) epoch.after_load = 0;
  } else if (const auto& record = step.after.record) {
    // Documented difference: the record has no leader, and a coordinator that loads it rebalances.
    const bool is_valid = !record->leader && record->protocol_type == "consumer" && !record->members.empty();
    step.run.expect(is_valid && record->members.size() <= step.world.config.max_size, "description", "illegal downgrade");
  }
}

// Joins need the same order of members in every topic. Static members come first, by instance id, so a restart moves nothing.
bool has_ordered_ranges(const Group& group) {
  std::map<std::string, std::string> owners;
  for (const auto& [id, member] : group.members) {
    for (const std::string& partition : member.target) owners[partition] = member.instance.empty() ? id : member.instance;
  }
  std::set<std::pair<std::string, std::string>> order;
  for (const auto& [low, left] : owners) {
    for (const auto& [high, right] : owners) {
      if (low >= high || low[0] != high[0] || left == right) continue;
      if (order.contains({right, left}) || (right.starts_with('i') && right < left)) return false;
      order.emplace(left, right);
    }
  }
  return true;
}

// The owner of a partition has at most one more than any other subscriber. `range` counts each topic separately.
bool is_balanced(const Group& group, bool by_topic) {
  for (const auto& [id, member] : group.members) {
    for (const std::string& partition : member.target) {
      const auto counts = [&](const std::string& one) { return !by_topic || one[0] == partition[0]; };
      for (const auto& [other_id, other] : group.members) {
        if (std::ranges::count_if(member.target, counts) > std::ranges::count_if(other.target, counts) + 1 &&
            other.subscription.contains(topic_of(partition)))
          return false;
      }
    }
  }
  return true;
}

// A member as the step found it, with the partitions that an upgrade gives it. Default values for a new member.
Member former_member(const Transition& step, const std::string& id) {
  const auto found = step.before.members.find(step.former_id(id));
  Member member = found == step.before.members.end() ? Member{} : found->second;
  if (!step.before.is_consumer) member.assigned = step.world.with_ids(member.assigned);
  return member;
}

Names former_target(const Transition& step, const std::string& id) {
  const auto found = step.before.members.find(step.former_id(id));
  if (found == step.before.members.end()) return {};
  return step.before.is_consumer ? found->second.target : step.world.with_ids(found->second.assigned);
}

// With equal subscriptions, no member both loses and gains partitions.
bool is_sticky(const Transition& step) {
  std::set<Names> subscriptions;
  bool swaps = false;
  for (const auto& [id, member] : step.after.members) {
    Names old = former_target(step, id);
    std::erase_if(old, [&](const std::string& one) { return !step.facts.subscribed_partitions.contains(one); });
    swaps = swaps || (!std::ranges::includes(old, member.target) && !std::ranges::includes(member.target, old));
    subscriptions.insert(member.subscription);
  }
  return !swaps || subscriptions.size() > 1;
}

void check_targets(const Transition& step) {
  const Group& group = step.after;
  if (group.target_epoch == (step.before.is_consumer ? step.before.target_epoch : step.before.epoch)) {
    for (const auto& [id, member] : group.members)
      step.run.expect(member.target == former_target(step, id), "description", "{} has a new target in an old epoch", id);
    return;
  }
  std::map<std::string, std::int32_t> votes;
  for (const auto& [id, member] : group.members) {
    ++votes[member.assignor];
    step.run.expect(std::ranges::includes(step.world.partitions_of(member.subscription), member.target), "illegal_choice",
                    "{} does not subscribe to its target", id);
  }
  const std::int32_t lead = votes["range"] - votes["uniform"];
  const bool is_range = lead >= 0 && votes["range"] > 0 && is_balanced(group, true) && has_ordered_ranges(group);
  const bool is_uniform = lead <= 0 && is_balanced(group, false) && is_sticky(step);
  step.run.expect(is_range || is_uniform, "illegal_choice", "the elected assignor cannot have computed {}", group);
}

void check_group_epoch(const Transition& step, bool must_advance, bool may_advance) {
  const Names former = std::exchange(step.facts.subscribed_partitions, subscribed_partitions(step));
  const bool topics_changed = step.facts.subscribed_partitions != former;
  const bool advances = topics_changed || must_advance || (may_advance && step.after.epoch > step.before.epoch);
  step.run.expect_equal(step.after.epoch, step.before.epoch + (advances ? 1 : 0), "description", "the group epoch");
  step.run.expect_equal(step.after.target_epoch, step.after.epoch, "description", "the target epoch");
}

// The sender of an accepted ConsumerGroupHeartbeat or JoinGroup. A heartbeat keeps the settings that it leaves out.
void check_sender(const Transition& step) {
  const Request& request = *step.request;
  const std::string& id = step.sender();
  const Member& member = step.after.members.at(id);
  const Member old = former_member(step, id);
  Member expected = step.is(Api::join) ? Member{} : old;
  if (!request.instance.empty()) expected.instance = request.instance;
  if (!request.assignor.empty()) expected.assignor = request.assignor;
  if (request.rebalance >= 0) expected.rebalance = request.rebalance;
  expected.client = request.client;
  expected.protocols = request.protocols;
  expected.session = step.is(Api::join) ? request.session : 0;
  expected.topics = request.topics.value_or(expected.topics);
  expected.regex = request.regex.value_or(expected.regex);
  step.run.expect(settings_of(member) == settings_of(expected), "description", "{} has other settings than it sent", id);
  bool must_advance = member.topics != old.topics || member.regex != old.regex;
  bool may_advance = step.former_id(id).empty() || member.assignor != old.assignor;
  for (const auto& [other_id, other] : step.after.members) {
    const Member before = former_member(step, other_id);
    must_advance = must_advance || (!other.regex.empty() && other.subscription != before.subscription);
    // An expression may gain or lose a topic that its member also names. The audit requires a record of that change.
    may_advance = may_advance || (!other.regex.empty() && !other.topics.empty());
  }
  // An upgrade may adopt partitions that nobody subscribes to. The audit rejects them as targets.
  check_group_epoch(step, must_advance, may_advance || (!step.before.is_consumer && subscribed_partitions(step).empty()));

  // Squall: a heartbeat without progress writes no record.
  const bool progresses = member.epoch != old.epoch || member.assigned != old.assigned || member.revoking != old.revoking;
  std::int32_t previous_epoch = progresses ? old.epoch : old.previous_epoch;
  if (step.former_id(id) != id || old.epoch == broker::static_leaving_epoch ||
      (old.is_classic() && !member.is_classic() && !old.instance.empty()))
    previous_epoch = 0;
  if (member.epoch > 0) step.run.expect_equal(member.previous_epoch, previous_epoch, "internal_state", "the previous epoch");
  if (step.before.is_consumer) return;
  Names available = member.target;
  for (const auto& [other_id, other] : step.after.members) {
    if (other_id != id) std::erase_if(available, [&](const std::string& one) { return other.assigned.contains(one); });
  }
  step.run.expect(member.epoch == step.after.epoch && member.assigned == available && member.revoking.empty(), "description",
                  "the upgrade does not reconcile {}", id);
}

}  // namespace

void check_membership(const Transition& step) {
  if (step.before.is_consumer != step.after.is_consumer) check_conversion(step);
  if (!step.after.is_consumer) {
    check_classic_timers(step);
    check_classic_generation(step);
    return;
  }
  const bool all_classic = std::ranges::all_of(step.after.members, [](const auto& one) { return one.second.is_classic(); });
  if (step.accepts(Api::join) || (step.accepts(Api::consumer_heartbeat) && step.request->epoch >= 0)) {
    check_sender(step);
  } else if (step.accepts(Api::heartbeat) && all_classic) {
    check_group_epoch(step, false, false);  // documented difference
  } else {
    step.run.expect_equal(step.after.target_epoch, step.before.target_epoch, "description", "the target epoch");
  }
  check_targets(step);
}

// The new model has replayed the same log as the server, so this finds what compaction or a needless repair has changed.
void check_load(const Transition& step) {
  const auto& [run, world, before, after, request, responses, facts] = step;
  for (auto& [offset, epoch] : facts.commit_epochs) epoch.now = epoch.after_load;
  facts.was_loaded = after.exists;
  run.expect(after.offsets == before.offsets, "offsets", "the load changes the offsets");
  run.expect(after.is_consumer == before.is_consumer && after.record == before.record, "description",
             "the load changes the group's record");
  if (!after.is_consumer) {
    for (const auto& [id, member] : after.members)
      run.expect(member.protocols == std::vector{after.protocol}, "internal_state", "{} is loaded with other assignors", id);
    return;
  }
  const auto stored = [](const auto& one) {
    const auto& [id, member] = one;
    return std::tuple_cat(settings_of(member), std::tie(id, member.subscription, member.epoch, member.previous_epoch,
                                                        member.assigned, member.revoking, member.target));
  };
  run.expect(after.epoch == before.epoch && after.target_epoch == before.target_epoch &&
                 std::ranges::equal(before.members, after.members, {}, stored, stored),
             "description", "{} loads as {}", before, after);
}

}  // namespace squall::components::groups_search
