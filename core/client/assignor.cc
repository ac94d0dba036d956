#include "core/client/assignor.h"

#include <algorithm>
#include <array>
#include <utility>

#include "core/client/sticky_assignor.h"

namespace squall::client {
namespace {

constexpr std::array<std::string_view, 4> assignor_names{"range", "roundrobin", "sticky", "cooperative-sticky"};

using Members = std::vector<const MemberSubscription*>;

// Static members come first, by their instance ids: their order outlives a restart.
Members in_order(std::span<const MemberSubscription> members) {
  Members sorted;
  for (const MemberSubscription& member : members) sorted.push_back(&member);
  std::ranges::sort(sorted, [](const MemberSubscription* left, const MemberSubscription* right) {
    if (left->instance_id && right->instance_id) return *left->instance_id < *right->instance_id;
    if (left->instance_id.has_value() != right->instance_id.has_value()) return left->instance_id.has_value();
    return left->member_id < right->member_id;
  });
  return sorted;
}

bool subscribes(const MemberSubscription& member, const std::string& topic) {
  return std::ranges::find(member.topics, topic) != member.topics.end();
}

void assign_ranges(const Members& members, const PartitionCounts& partitions, Assignments& into) {
  for (const auto& [topic, count] : partitions) {
    Members subscribers;
    std::ranges::copy_if(members, std::back_inserter(subscribers),
                         [&](const MemberSubscription* member) { return subscribes(*member, topic); });
    if (subscribers.empty()) continue;
    const auto shares = static_cast<std::int32_t>(subscribers.size());
    std::int32_t next = 0;
    for (std::int32_t index = 0; index < shares; ++index) {
      const std::int32_t share = count / shares + (index < count % shares ? 1 : 0);
      auto& assigned = into[subscribers[static_cast<std::size_t>(index)]->member_id];
      for (const std::int32_t end = next + share; next < end; ++next) assigned.push_back({topic, PartitionIndex{next}});
    }
  }
}

void assign_in_turn(const Members& members, const PartitionCounts& partitions, Assignments& into) {
  std::size_t turn = 0;
  for (const auto& [topic, count] : partitions) {
    if (std::ranges::none_of(members, [&](const MemberSubscription* member) { return subscribes(*member, topic); })) continue;
    for (std::int32_t index = 0; index < count; ++index) {
      while (!subscribes(*members[turn % members.size()], topic)) ++turn;
      into[members[turn++ % members.size()]->member_id].push_back({topic, PartitionIndex{index}});
    }
  }
}

}  // namespace

std::string_view to_string(Assignor assignor) { return assignor_names[static_cast<std::size_t>(assignor)]; }

std::optional<Assignor> assignor_named(std::string_view name) {
  const auto found = std::ranges::find(assignor_names, name);
  if (found == assignor_names.end()) return std::nullopt;
  return static_cast<Assignor>(found - assignor_names.begin());
}

Assignments assign_partitions(Assignor assignor, std::span<const MemberSubscription> members,
                              const PartitionCounts& partitions) {
  Assignments assigned;
  for (const MemberSubscription& member : members) assigned[member.member_id];
  if (members.empty()) return assigned;
  switch (assignor) {
    case Assignor::range: assign_ranges(in_order(members), partitions, assigned); break;
    case Assignor::round_robin: assign_in_turn(in_order(members), partitions, assigned); break;
    case Assignor::sticky:
    case Assignor::cooperative_sticky: assign_sticky(members, partitions, is_cooperative(assignor), assigned); break;
  }
  for (auto& [member, list] : assigned) std::ranges::sort(list);
  return assigned;
}

}  // namespace squall::client
