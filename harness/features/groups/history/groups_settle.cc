#include "harness/features/groups/history/groups_settle.h"

#include <fmt/format.h>

namespace squall::scenarios {

void GroupsSettle::out_of_time(std::string_view group, std::string_view why, Instant at) {
  count();
  violated(at, fmt::format("group \"{}\" is not stable after the heal: {}", group, why));
}

}  // namespace squall::scenarios
