// Reassignments (KIP-455): pure functions from what the znodes say of a partition to what they are to say.
//
// While one is under way, the replicas are the target, in its order, and behind it those that are to go.
#pragma once

#include <optional>

#include "broker/zookeeper/controller/cluster.h"

namespace squall::zookeeper {

[[nodiscard]] inline bool is_moving(const Assignment& assignment) {
  return !assignment.adding.empty() || !assignment.removing.empty();
}
// What the partition had before: to that it goes back when the reassignment is cancelled.
[[nodiscard]] Nodes origin_of(const Assignment& assignment);
[[nodiscard]] Nodes target_of(const Assignment& assignment);

// All that it had, and all that it is to have. Whom an earlier reassignment was adding, and this one does not want, goes at
// once; nothing if only those are in sync. What nobody has led yet has the target alone: there is nothing to be copied.
[[nodiscard]] std::optional<Partition> begin_move(const Cluster& cluster, PartitionRef ref, const Partition& partition,
                                                  const Nodes& target);

// The target alone, once all of it is in sync and somebody of it can lead; nothing before.
[[nodiscard]] std::optional<Partition> finish_move(const Cluster& cluster, PartitionRef ref, const Partition& partition);

}  // namespace squall::zookeeper
