// The checks of consumer groups, in one place.
//
// The first four are void once a fault may have cost what the group's coordinators had stored: generations and commits may
// begin anew then.
#pragma once

#include "harness/features/groups/history/commits_kept.h"
#include "harness/features/groups/history/delivered_at_least_once.h"
#include "harness/features/groups/history/generations_grow.h"
#include "harness/features/groups/history/one_owner_a_generation.h"
#include "harness/features/groups/history/released_before_given.h"

namespace squall::scenarios {

inline const CheckInfo groups_settle_check{"groups_settle", CheckKind::liveness, Listed::always,
                                           "After the heal, every group becomes stable and all its partitions are assigned."};

struct GroupChecks {
  CheckList& list;
  History& history;
  OneOwnerAGeneration one_owner{list};
  ReleasedBeforeGiven released{list};
  GenerationsGrow generations{list, history};
  CommitsKept commits{list};
  DeliveredAtLeastOnce delivered{list};
  Check settle{list, groups_settle_check};
};

}  // namespace squall::scenarios
