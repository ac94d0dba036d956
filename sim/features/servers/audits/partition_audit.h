// Checks each write of a server program to a partition against the writes of the other replicas.
#pragma once

#include "sim/features/quorum/nodes/quorum_checks.h"
#include "sim/features/servers/audits/audit_scope.h"
#include "sim/features/servers/segment_files.h"

namespace squall::scenarios {

// Whether a follower that appends at `base` may have truncated the last batch that it wrote. It then continues at the log
// start, or after a gap that the cleaner has left.
[[nodiscard]] bool may_have_dropped_previous_batch(const std::vector<StoredBatch>& stored, Offset start, Offset base,
                                                   bool is_compacted);

class PartitionAudit {
 public:
  explicit PartitionAudit(const AuditScope& scope) : scope_{scope} {}

  void appended(const SegmentAppend& append);

 private:
  AuditScope scope_;
  OneLeaderAnEpoch one_leader_{scope_.checks};
};

}  // namespace squall::scenarios
