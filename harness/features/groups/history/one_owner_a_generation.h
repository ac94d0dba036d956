// In one generation of a group, nobody is given a partition that another member was given.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "harness/model/history.h"
#include "harness/verdict/check.h"

namespace squall::scenarios {

inline const CheckInfo one_owner_a_generation_check{
    "one_owner_a_generation", CheckKind::safety, Listed::always,
    "Within one generation of a group, a partition is assigned to at most one member."};

class OneOwnerAGeneration final : public Check {
 public:
  explicit OneOwnerAGeneration(CheckList& checks) : Check{checks, one_owner_a_generation_check} {}

  // `member` has been given all of `partitions` in the generation. A static member stays the same when its process does not.
  // `joined` is when it last asked to join as a new member.
  void given(const History& history, std::string_view group, std::string_view member, std::int32_t generation,
             std::span<const PartitionId> partitions, Instant at, Instant joined = {});

 private:
  using Owners = std::map<PartitionId, std::string>;
  struct Group {
    Instant intact_since{};
    std::map<std::int32_t, Owners> generations{};
  };
  // Slow members may hear of a generation when the group is far ahead.
  static constexpr std::size_t generations_kept = 64;

  std::map<std::string, Group, std::less<>> groups_;
};

}  // namespace squall::scenarios
