// The sticky assignors: for assignor.cc alone.
#pragma once

#include <span>

#include "core/client/assignor.h"

namespace squall::client {

// Each member keeps what it has as far as that is even. If `cooperative`, what another member says it has is left out, for it
// has to let it go first: it sees that it has lost it, and joins again.
void assign_sticky(std::span<const MemberSubscription> members, const PartitionCounts& partitions, bool cooperative,
                   Assignments& into);

}  // namespace squall::client
