// The checks of consumer groups, in one place. `HistoryChecks` owns them.
//
// The first four are void once a fault may have cost what the group's coordinators had stored: generations and commits may
// begin anew then.
#pragma once

#include "harness/features/groups/history/commits_kept.h"
#include "harness/features/groups/history/delivered_at_least_once.h"
#include "harness/features/groups/history/generations_grow.h"
#include "harness/features/groups/history/groups_settle.h"
#include "harness/features/groups/history/one_owner_a_generation.h"
#include "harness/features/groups/history/released_before_given.h"

namespace squall::scenarios {

struct GroupChecks {
  OneOwnerAGeneration* one_owner = nullptr;
  ReleasedBeforeGiven* released = nullptr;
  GenerationsGrow* generations = nullptr;
  CommitsKept* commits = nullptr;
  DeliveredAtLeastOnce* delivered = nullptr;
  GroupsSettle* settle = nullptr;
};

}  // namespace squall::scenarios
