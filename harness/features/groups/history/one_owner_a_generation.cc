#include "harness/features/groups/history/one_owner_a_generation.h"

#include <fmt/format.h>

namespace squall::scenarios {

void OneOwnerAGeneration::given(const History& history, std::string_view group, std::string_view member,
                                std::int32_t generation, std::span<const PartitionId> partitions, Instant at, Instant joined) {
  const Instant intact_since = history.group_intact_since(group);
  if (joined < intact_since) return;
  Group& known = groups_[std::string{group}];
  if (known.intact_since != intact_since) known = {.intact_since = intact_since};
  auto& generations = known.generations;
  Owners& owners = generations[generation];
  for (const PartitionId partition : partitions) {
    const auto [owner, first] = owners.try_emplace(partition, member);
    during(at, at).expect(first || owner->second == member, "two_owners", {.group = group},
                          "in generation {} of group \"{}\" {} was assigned {}, which {} owns", generation, group, member,
                          history.partition(partition).name(), owner->second);
  }
  if (generations.size() > generations_kept) generations.erase(generations.begin());
}

}  // namespace squall::scenarios
