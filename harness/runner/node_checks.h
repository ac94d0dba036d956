// The checks that inspect nodes. They need a target with a `NodeInspector`.
#pragma once

#include <utility>

#include "harness/engine/nothing_leaks.h"
#include "harness/features/groups/nodes/coordinator_checks.h"
#include "harness/features/link/link_checks.h"
#include "harness/features/quorum/nodes/committed_never_truncated.h"
#include "harness/features/quorum/nodes/identity_kept.h"
#include "harness/features/quorum/nodes/leader_completeness.h"
#include "harness/features/quorum/nodes/log_matching.h"
#include "harness/features/quorum/nodes/one_leader_an_epoch.h"
#include "harness/features/quorum/nodes/replayed_equally.h"
#include "harness/features/replication/nodes/high_watermark_monotonic.h"
#include "harness/features/replication/nodes/recovers.h"
#include "harness/features/replication/nodes/replicas_equal.h"
#include "harness/features/zookeeper/nodes/migration_ends.h"
#include "harness/features/zookeeper/nodes/one_zab_leader_an_epoch.h"
#include "harness/features/zookeeper/nodes/trees_equal.h"
#include "harness/targets/sim/observers/invariant_checks.h"
#include "harness/verdict/check_list.h"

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
