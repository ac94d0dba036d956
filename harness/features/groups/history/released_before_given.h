// A partition that moves from one member to another is let go by the first before the second is given it, unless the first is
// no member any more. That it still was one shows later: it takes part in that generation (or member epoch) or a later one,
// and has not joined anew. A static member that froze while the others rebalanced stays one (KIP-345), but has to join anew.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "harness/model/history.h"
#include "harness/verdict/check.h"

namespace squall::scenarios {

inline const CheckInfo released_before_given_check{
    "released_before_given", CheckKind::safety, Listed::always,
    "A partition is assigned to a member only after it has been revoked from its previous owner."};

class ReleasedBeforeGiven final : public Check {
 public:
  explicit ReleasedBeforeGiven(CheckList& checks) : Check{checks, released_before_given_check} {}

  // All that the member has from now on. `joined` is when it last asked to join as a new member.
  void given(const History& history, std::string_view group, std::string_view member, std::int32_t generation,
             std::span<const PartitionId> partitions, Instant at, Instant joined = {});
  // It had been thrown out, or passed over, and may have held on to what was its own until it heard of that.
  void joined_anew(std::string_view group, std::string_view member);
  void let_go(std::string_view group, std::string_view member, std::span<const PartitionId> partitions);
  // The classic group became a consumer group. As in Kafka, the coordinator keeps only the assignments of `generation`, and
  // forgets partitions that a cooperative member has yet to revoke.
  void upgraded(std::string_view group, std::int32_t generation);
  // A consumer group evicted the member of this client. As in Kafka, a classic member may rejoin it under its old id, and then
  // never learns of the eviction.
  void evicted(std::string_view group, std::string_view client_id);
  // Its process is gone.
  void gone(std::string_view group, std::string_view member);

 private:
  struct Holder {
    std::string member;
    std::int32_t generation = -1;  // the last in which it was given the partition
  };
  // What a member held when another was given it.
  struct Taken {
    std::int32_t generation = -1;
    PartitionId partition = 0;
    std::string by;
  };
  struct Group {
    Instant intact_since{};
    std::map<PartitionId, Holder> holders{};
    std::map<std::string, std::vector<Taken>, std::less<>> taken{};  // by who held it
  };

  std::map<std::string, Group, std::less<>> groups_;
};

}  // namespace squall::scenarios
