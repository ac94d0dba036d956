// What the invariants read from a broker's replica of a partition.
#pragma once

#include "broker/partition/partition.h"
#include "sim/features/replication/nodes/partition_monitor.h"

namespace squall::scenarios {

[[nodiscard]] raft::PartitionKey partition_key_of(const broker::Partition& partition);
// The partition must have the leader's role.
[[nodiscard]] LeaderView leader_view_of(NodeId node, const broker::Partition& partition);

struct RepairFacts {
  bool is_leader = false;
  bool is_damaged = false;
  Offset high_watermark{0};
};
// The end of the flushed records that must survive a restart. A damaged follower may be refilled from its leader, which removes
// its uncommitted records, and a start completes a refill that was interrupted.
[[nodiscard]] Offset kept_by_repair(const RepairFacts& replica, Offset flushed);
[[nodiscard]] Offset kept_by_repair(const broker::Partition& partition, Offset flushed);

}  // namespace squall::scenarios
