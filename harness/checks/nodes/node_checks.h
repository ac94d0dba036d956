// The checks that inspect nodes. They need a target with a `NodeInspector`.
#pragma once

#include <utility>

#include "harness/checks/history/check_list.h"
#include "harness/checks/nodes/committed_never_truncated.h"
#include "harness/checks/nodes/coordinator_checks.h"
#include "harness/checks/nodes/high_watermark_monotonic.h"
#include "harness/checks/nodes/identity_kept.h"
#include "harness/checks/nodes/invariant_checks.h"
#include "harness/checks/nodes/leader_completeness.h"
#include "harness/checks/nodes/link_checks.h"
#include "harness/checks/nodes/log_matching.h"
#include "harness/checks/nodes/migration_ends.h"
#include "harness/checks/nodes/nothing_leaks.h"
#include "harness/checks/nodes/one_leader_an_epoch.h"
#include "harness/checks/nodes/one_zab_leader_an_epoch.h"
#include "harness/checks/nodes/recovers.h"
#include "harness/checks/nodes/replayed_equally.h"
#include "harness/checks/nodes/replicas_equal.h"
#include "harness/checks/nodes/trees_equal.h"

namespace squall::scenarios {

struct NodeChecks {
  explicit NodeChecks(Check::Reporter reporter) : list{std::move(reporter)} {}

  CheckList list;
  NothingLeaks* leaks = list.add<NothingLeaks>();
  IdentityKept* identity = list.add<IdentityKept>();
  OneLeaderAnEpoch* one_leader = list.add<OneLeaderAnEpoch>();
  LogMatching* log_matching = list.add<LogMatching>();
  CommittedNeverTruncated* never_truncated = list.add<CommittedNeverTruncated>();
  LeaderCompleteness* completeness = list.add<LeaderCompleteness>();
  ReplayedEqually* replayed_equally = list.add<ReplayedEqually>();
  ReplicasEqual* replicas_equal = list.add<ReplicasEqual>();
  HighWatermarkMonotonic* high_watermarks = list.add<HighWatermarkMonotonic>();
  Recovers* recovers = list.add<Recovers>();
  MigrationEnds* migration = list.add<MigrationEnds>();
  TreesEqual* trees = list.add<TreesEqual>();
  OneZabLeaderAnEpoch* one_zab_leader = list.add<OneZabLeaderAnEpoch>();
  CoordinatorChecks coordinator{list};
  LinkChecks link{list};
  InvariantChecks invariants{list};

  void forget_metadata() const {
    one_leader->forget_all();
    log_matching->forget_all();
    never_truncated->forget_all();
    completeness->forget_all();
  }
  void forget_znodes() const {
    trees->forget_all();
    one_zab_leader->forget_all();
  }
};

}  // namespace squall::scenarios
