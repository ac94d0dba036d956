#include "harness/features/groups/history/generations_grow.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace squall::scenarios {

void GenerationsGrow::asks(std::string_view group, std::string_view member) {
  Group& known = groups_[std::string{group}];
  known.floors[std::string{member}] = known.latest_intact;
}

void GenerationsGrow::given(std::string_view group, std::string_view member, std::int32_t generation, Instant at,
                            Instant joined) {
  Group& known = groups_[std::string{group}];
  if (generation > known.latest) ++known.seen;
  known.latest = std::max(known.latest, generation);
  const Instant intact_since = history_.group_intact_since(group);
  if (joined < intact_since) return;
  if (std::exchange(known.intact_since, intact_since) != intact_since) {
    known.latest_intact = -1;
    known.floors.clear();
  }
  known.latest_intact = std::max(known.latest_intact, generation);
  std::int32_t& floor = known.floors.try_emplace(std::string{member}, -1).first->second;
  during(at, at).expect(generation >= floor, "generation_decreased", {.group = group},
                        "{} was given generation {} of group \"{}\", which had reached {} before the request", member,
                        generation, group, floor);
  floor = generation;
}

std::uint64_t GenerationsGrow::generations(std::string_view group) const {
  const auto known = groups_.find(group);
  return known == groups_.end() ? 0 : known->second.seen;
}

}  // namespace squall::scenarios
