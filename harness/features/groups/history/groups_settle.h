// Once nothing disturbs a group any more, it comes to rest within a bound: all its members are in one generation, and every
// partition belongs to one of them.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "harness/verdict/check.h"

namespace squall::scenarios {

class GroupsSettle final : public Check {
 public:
  GroupsSettle() : Check("groups_settle", "After the heal, every group becomes stable and all its partitions are assigned.") {}

  void settled() { count(); }
  // The bound has passed. `why` is what is missing.
  void out_of_time(std::string_view group, std::string_view why, Instant at);
};

}  // namespace squall::scenarios
