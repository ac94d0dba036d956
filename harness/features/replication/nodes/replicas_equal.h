// The replicas of a partition hold the same bytes below their high watermarks, and those in sync all that is committed.
#pragma once

#include <span>
#include <string_view>

#include "harness/features/compaction/nodes/compaction_rules.h"
#include "harness/targets/replica_content.h"
#include "harness/verdict/check.h"

namespace squall::scenarios {

class ReplicasEqual final : public Check {
 public:
  ReplicasEqual()
      : Check("replicas_equal",
              "Replicas are byte-identical below the high watermark, except for what compaction may remove, and in-sync "
              "replicas have all of those records.") {}

  void compare(std::string_view partition, std::span<const ReplicaContent> replicas, Instant at);
  void compare(std::string_view partition, std::span<const CompactedReplica> replicas, bool horizon_may_have_passed,
               Instant at);
  // `node` is in sync with a leader whose high watermark is `high_watermark`; its own log ends at `log_end`.
  void in_sync(std::string_view partition, std::string_view node, Offset log_end, Offset high_watermark, Instant at);
};

}  // namespace squall::scenarios
