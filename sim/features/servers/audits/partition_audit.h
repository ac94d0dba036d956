// Checks each write of a server program to a partition against the writes of the other replicas.
#pragma once

#include "sim/features/quorum/nodes/quorum_checks.h"
#include "sim/features/servers/audits/audit_scope.h"

namespace squall::scenarios {

class PartitionAudit {
 public:
  explicit PartitionAudit(const AuditScope& scope) : scope_{scope} {}

  void appended(const SegmentAppend& append);

 private:
  AuditScope scope_;
  OneLeaderAnEpoch one_leader_{scope_.checks};
};

}  // namespace squall::scenarios
