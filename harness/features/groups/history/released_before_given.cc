#include "harness/features/groups/history/released_before_given.h"

#include <fmt/format.h>

#include <algorithm>

namespace squall::scenarios {

void ReleasedBeforeGiven::given(const History& history, std::string_view group, std::string_view member,
                                std::int32_t generation, std::span<const PartitionId> partitions, Instant at, Instant joined) {
  const Instant intact_since = history.group_intact_since(group);
  if (joined < intact_since) return;
  Group& known = groups_[std::string{group}];
  if (known.intact_since != intact_since) known = {.intact_since = intact_since};
  if (const auto taken = known.taken.find(member); taken != known.taken.end()) {
    for (const Taken& one : taken->second) {
      if (one.generation > generation) continue;
      during(at, at).fail("not_revoked", {.group = group},
                          fmt::format("generation {} of group \"{}\" assigned {} to {} while the live member {} still owned it",
                                      one.generation, group, history.partition(one.partition).name(), one.by, member));
    }
    std::erase_if(taken->second, [&](const Taken& one) { return one.generation <= generation; });
  }
  for (const PartitionId partition : partitions) {
    pass("not_revoked", {.group = group});
    Holder& holder = known.holders[partition];
    // An answer that it reads late, after a pause: by now the partition is somebody else's.
    if (holder.generation > generation && holder.member != member) continue;
    if (!holder.member.empty() && holder.member != member) {
      known.taken[holder.member].push_back({.generation = generation, .partition = partition, .by = std::string{member}});
    }
    holder = {.member = std::string{member}, .generation = generation};
  }
}

void ReleasedBeforeGiven::let_go(std::string_view group, std::string_view member, std::span<const PartitionId> partitions) {
  const auto known = groups_.find(group);
  if (known == groups_.end()) return;
  for (const PartitionId partition : partitions) {
    const auto holder = known->second.holders.find(partition);
    if (holder != known->second.holders.end() && holder->second.member == member) known->second.holders.erase(holder);
  }
}

void ReleasedBeforeGiven::joined_anew(std::string_view group, std::string_view member) {
  const auto known = groups_.find(group);
  if (known == groups_.end()) return;
  if (const auto taken = known->second.taken.find(member); taken != known->second.taken.end()) known->second.taken.erase(taken);
}

void ReleasedBeforeGiven::upgraded(std::string_view group, std::int32_t generation) {
  const auto known = groups_.find(group);
  if (known == groups_.end()) return;
  std::erase_if(known->second.holders, [&](const auto& one) { return one.second.generation < generation; });
}

void ReleasedBeforeGiven::evicted(std::string_view group, std::string_view client_id) {
  const auto known = groups_.find(group);
  if (known == groups_.end()) return;
  // A member's name is its client id, followed by '#' and its incarnation.
  std::erase_if(known->second.holders, [&](const auto& one) {
    const std::string_view member = one.second.member;
    return member.substr(0, member.find('#')) == client_id;
  });
}

void ReleasedBeforeGiven::gone(std::string_view group, std::string_view member) {
  const auto known = groups_.find(group);
  if (known == groups_.end()) return;
  std::erase_if(known->second.holders, [&](const auto& one) { return one.second.member == member; });
  joined_anew(group, member);
}

}  // namespace squall::scenarios
