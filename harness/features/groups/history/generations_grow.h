// The generations of a group only grow: a member that joins after a generation was given out gets none that is older.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "harness/model/history.h"
#include "harness/verdict/check.h"

namespace squall::scenarios {

inline const CheckInfo generations_grow_check{"generations_grow", CheckKind::safety, Listed::always,
                                              "A group's generation never decreases."};

class GenerationsGrow final : public Check {
 public:
  // `history` must outlive it.
  GenerationsGrow(CheckList& checks, const History& history) : Check{checks, generations_grow_check}, history_{history} {}

  // The member has let go what it had, or has only come: it asks to join after this.
  void asks(std::string_view group, std::string_view member);
  // `joined` is when the member last asked to join as a new one.
  void given(std::string_view group, std::string_view member, std::int32_t generation, Instant at, Instant joined = {});
  // How many generations anybody was given.
  [[nodiscard]] std::uint64_t generations(std::string_view group) const;

 private:
  struct Group {
    std::int32_t latest = -1;
    std::uint64_t seen = 0;
    Instant intact_since{};
    std::int32_t latest_intact = -1;                          // the highest generation since then
    std::map<std::string, std::int32_t, std::less<>> floors;  // by member: it cannot be given an older one
  };

  const History& history_;
  std::map<std::string, Group, std::less<>> groups_;
};

}  // namespace squall::scenarios
