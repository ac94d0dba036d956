#include "broker/groups/core/consumer_group.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"

namespace squall::broker {

protocol::ConsumerGroupMemberMetadataValue ConsumerMember::no_metadata() {
  protocol::ConsumerGroupMemberMetadataValue metadata;
  metadata.instance_id.reset();
  metadata.rack_id.reset();
  metadata.subscribed_topic_regex.reset();
  metadata.server_assignor.reset();
  metadata.classic_member_metadata.reset();
  return metadata;
}

Instant ConsumerMember::deadline() const { return std::min({session_ends, revocation_ends, join_ends, sync_ends}); }

ConsumerMember* ConsumerGroup::find(std::string_view member) {
  const auto at = members.find(member);
  return at == members.end() ? nullptr : &at->second;
}

const ConsumerMember* ConsumerGroup::find(std::string_view member) const {
  const auto at = members.find(member);
  return at == members.end() ? nullptr : &at->second;
}

const PartitionSet& ConsumerGroup::target_of(std::string_view member) const {
  static const PartitionSet nothing;
  const auto at = targets.find(member);
  return at == targets.end() ? nothing : at->second;
}

std::set<std::string> ConsumerGroup::subscriptions(const ConsumerMember& member) const {
  std::set<std::string> topics{member.metadata.subscribed_topic_names.begin(), member.metadata.subscribed_topic_names.end()};
  const auto regex = regexes.find(member.metadata.subscribed_topic_regex.value_or(""));
  if (regex != regexes.end()) topics.insert(regex->second.topics.begin(), regex->second.topics.end());
  return topics;
}

std::set<std::string> ConsumerGroup::subscriptions() const {
  std::set<std::string> topics;
  for (const auto& [id, member] : members) topics.merge(subscriptions(member));
  return topics;
}

std::string ConsumerGroup::preferred_assignor() const {
  std::map<std::string, std::size_t> votes;
  for (const auto& [id, member] : members) {
    if (member.metadata.server_assignor) ++votes[*member.metadata.server_assignor];
  }
  if (votes.empty()) return std::string{uniform_assignor};
  return std::ranges::max_element(votes, {}, [](const auto& one) { return one.second; })->first;
}

bool ConsumerGroup::all_classic_without(std::string_view member) const {
  return std::ranges::all_of(members, [&](const auto& one) { return one.first == member || one.second.is_classic(); });
}

bool ConsumerGroup::is_settled() const {
  return epoch == assignment_epoch && std::ranges::all_of(members, [&](const auto& one) {
           return one.second.state == MemberState::stable && one.second.epoch == assignment_epoch;
         });
}

std::string_view ConsumerGroup::state() const {
  if (members.empty()) return "Empty";
  if (epoch > assignment_epoch) return "Assigning";
  return is_settled() ? "Stable" : "Reconciling";
}

Instant ConsumerGroup::deadline() const {
  Instant earliest = end_of_time;
  for (const auto& [id, member] : members) earliest = std::min(earliest, member.deadline());
  return earliest;
}

ConsumerMember& ConsumerGroup::member_named(const std::string& id) {
  const auto [at, fresh] = members.try_emplace(id);
  if (fresh) at->second.id = id;
  return at->second;
}

void ConsumerGroup::place(ConsumerMember& member, PartitionSet assigned, PartitionSet revoking) {
  for (const PartitionSet* const had : {&member.assigned, &member.revoking}) {
    for (const GroupPartition& partition : *had) {
      const auto at = owners.find(partition);
      if (at != owners.end() && at->second == member.id) owners.erase(at);
    }
  }
  member.assigned = std::move(assigned);
  member.revoking = std::move(revoking);
  for (const PartitionSet* const has : {&member.assigned, &member.revoking}) {
    for (const GroupPartition& partition : *has) owners[partition] = member.id;
  }
  auto owned_before = std::exchange(member.owned_since, {});
  for (const GroupPartition& partition : together(member.assigned, member.revoking)) {
    const std::int32_t since = owned_before[partition];  // not positive for a static member that is away or has just returned
    member.owned_since[partition] = since > 0 ? since : member.epoch;
  }
}

void ConsumerGroup::remove(const std::string& id) {
  ConsumerMember* const member = find(id);
  if (member == nullptr) return;
  place(*member, {}, {});
  if (member->metadata.instance_id) {
    const auto instance = static_ids.find(*member->metadata.instance_id);
    if (instance != static_ids.end() && instance->second == id) static_ids.erase(instance);
  }
  members.erase(id);
}

void ConsumerGroup::check_invariants() const {
  std::size_t held = 0;
  for (const auto& [id, member] : members) {
    SQUALL_ASSERT(id == member.id, "a member is found by its id");
    SQUALL_ASSERT(member.epoch <= epoch, "no member is ahead of its group");
    SQUALL_ASSERT((member.state == MemberState::unrevoked) == !member.revoking.empty() || member.epoch < 0,
                  "a member that gives up partitions is waited for");
    for (const PartitionSet* const has : {&member.assigned, &member.revoking}) {
      held += has->size();
      for (const GroupPartition& partition : *has) {
        const auto owner = owners.find(partition);
        SQUALL_ASSERT(owner != owners.end() && owner->second == id, "a partition has one owner");
      }
    }
  }
  SQUALL_ASSERT(held == owners.size(), "who has nothing owns nothing");
  SQUALL_ASSERT(assignment_epoch <= epoch, "nothing is assigned for a later epoch");
}

namespace {

void assert_safe_handover(const ConsumerGroup& group, const ConsumerMember& member, const Reconciled& next,
                          const std::optional<PartitionSet>& reported) {
  // A loaded record may have a state that this release does not know.
  if (member.state < MemberState::stable || member.state > MemberState::unreleased) return;
  const PartitionSet& target = group.target_of(member.id);
  SQUALL_ASSERT(std::ranges::includes(target, next.assigned), "a member is assigned only partitions of its target");
  SQUALL_ASSERT(std::ranges::includes(member.assigned, next.revoking), "a member revokes only partitions that it was assigned");
  SQUALL_ASSERT((next.state == MemberState::unrevoked) == !next.revoking.empty(), "the coordinator waits for every revocation");
  SQUALL_ASSERT(next.state != MemberState::stable || next.assigned == target, "a stable member has its whole target");
  SQUALL_ASSERT(!next.revoking.empty() || next.epoch == group.assignment_epoch,
                "a member with nothing to revoke reaches the assignment epoch");
  for (const GroupPartition& gained : without(next.assigned, member.assigned)) {
    const auto owner = group.owners.find(gained);
    SQUALL_ASSERT(owner == group.owners.end() || owner->second == member.id, "a partition is released before it is reassigned");
  }
  for (const GroupPartition& had : member.assigned) {
    SQUALL_ASSERT(holds(next.assigned, had) || holds(next.revoking, had) || (reported && !holds(*reported, had)),
                  "a partition is released only after its owner stops reporting it");
  }
}

Reconciled next_step(const ConsumerGroup& group, const ConsumerMember& member, std::int32_t epoch,
                     const std::optional<PartitionSet>& reported) {
  const PartitionSet& target = group.target_of(member.id);
  PartitionSet kept = common(member.assigned, target);
  PartitionSet surplus = without(member.assigned, target);
  const bool still_has = !surplus.empty() && (!reported || !common(*reported, surplus).empty());
  if (still_has) return {epoch, MemberState::unrevoked, std::move(kept), std::move(surplus)};
  bool all_free = true;
  PartitionSet gained;
  for (const GroupPartition& partition : without(target, kept)) {
    const auto owner = group.owners.find(partition);
    if (owner == group.owners.end() || owner->second == member.id) {
      gained.push_back(partition);
    } else {
      all_free = false;
    }
  }
  return {group.assignment_epoch, all_free ? MemberState::stable : MemberState::unreleased, together(kept, gained), {}};
}

}  // namespace

std::optional<Reconciled> reconcile(const ConsumerGroup& group, const ConsumerMember& member,
                                    const std::optional<PartitionSet>& reported) {
  Reconciled next;
  switch (member.state) {
    case MemberState::stable:
      if (member.epoch == group.assignment_epoch) return std::nullopt;
      next = next_step(group, member, member.epoch, reported);
      break;
    case MemberState::unrevoked:
      if (!reported || !common(*reported, member.revoking).empty()) return std::nullopt;
      // It has done what its epoch asked for. What it is asked next is asked in the one after.
      next = next_step(group, member, member.epoch + 1, reported);
      break;
    case MemberState::unreleased: next = next_step(group, member, member.epoch, reported); break;
  }
  const bool same = next.epoch == member.epoch && next.state == member.state && next.assigned == member.assigned &&
                    next.revoking == member.revoking;
  if (!same) assert_safe_handover(group, member, next, reported);
  return same ? std::nullopt : std::optional{std::move(next)};
}

}  // namespace squall::broker
