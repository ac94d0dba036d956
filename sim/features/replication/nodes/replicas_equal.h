// The replicas of a partition hold the same bytes below their high watermarks, and those in sync all that is committed.
#pragma once

#include <string_view>

#include "sim/targets/replica_content.h"
#include "sim/verdict/check.h"

namespace squall::scenarios {

inline const CheckInfo replicas_equal_check{"replicas_equal", CheckKind::safety, Listed::with_inspector,
                                            "Replicas are byte-identical below the high watermark, except for what compaction "
                                            "may remove, and in-sync replicas have all of those records."};

class ReplicasEqual final : public Check {
 public:
  explicit ReplicasEqual(CheckList& checks) : Check{checks, replicas_equal_check} {}

  void report(const Subject& partition, const ContentComparison& found) const {
    pass("content_differs", partition, found.batches);
    if (!found.difference) return;
    fail("content_differs", partition,
         fmt::format("the replicas of {}/{} differ: {}", partition.topic, partition.partition, *found.difference));
  }
  // `node` is in sync with a leader whose high watermark is `high_watermark`; its own log ends at `log_end`.
  void in_sync(const Subject& replica, std::string_view node, Offset log_end, Offset high_watermark) const {
    expect(log_end >= high_watermark, "in_sync_short", replica,
           "{} is in sync in {}/{}, but its log ends at {} and the leader's high watermark is {}", node, replica.topic,
           replica.partition, log_end, high_watermark);
  }
};

}  // namespace squall::scenarios
