// The checks that look into every node, in one place. The CheckSet owns them.
#pragma once

#include "harness/checks/history/metadata_linearizable.h"
#include "harness/checks/nodes/committed_never_truncated.h"
#include "harness/checks/nodes/high_watermark_monotonic.h"
#include "harness/checks/nodes/leader_completeness.h"
#include "harness/checks/nodes/log_matching.h"
#include "harness/checks/nodes/migration_ends.h"
#include "harness/checks/nodes/one_leader_an_epoch.h"
#include "harness/checks/nodes/recovers.h"
#include "harness/checks/nodes/replayed_equally.h"
#include "harness/checks/nodes/replicas_equal.h"

namespace squall::scenarios {

struct ClusterChecks {
  OneLeaderAnEpoch* one_leader = nullptr;
  LogMatching* log_matching = nullptr;
  CommittedNeverTruncated* never_truncated = nullptr;
  LeaderCompleteness* completeness = nullptr;
  ReplayedEqually* replayed_equally = nullptr;
  ReplicasEqual* replicas_equal = nullptr;
  HighWatermarkMonotonic* high_watermarks = nullptr;
  MetadataLinearizable* linearizable = nullptr;
  Recovers* recovers = nullptr;
  MigrationEnds* migration = nullptr;

  // A fault destroyed the metadata: the cluster may begin anew.
  void forget_metadata() const {
    one_leader->forget_all();
    log_matching->forget_all();
    never_truncated->forget_all();
    completeness->forget_all();
    linearizable->forget_all();
  }
};

}  // namespace squall::scenarios
