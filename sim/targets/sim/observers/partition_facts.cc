#include "sim/targets/sim/observers/partition_facts.h"

#include <algorithm>

#include "core/log/damage/damage.h"

namespace squall::scenarios {

raft::PartitionKey partition_key_of(const broker::Partition& partition) {
  return {partition.topic_id(), partition.name().partition.value()};
}

LeaderView leader_view_of(NodeId node, const broker::Partition& partition) {
  const broker::LeaderState& leader = *partition.core().leader();
  return {.node = node,
          .epoch = partition.leader_epoch(),
          .partition_epoch = leader.partition_epoch().value(),
          .in_sync = leader.in_sync(),
          .min_in_sync =
              std::min(static_cast<std::size_t>(partition.min_in_sync()), partition.core().registration().replicas.size())};
}

Offset kept_by_repair(const RepairFacts& replica, Offset flushed) {
  return replica.is_damaged && !replica.is_leader ? std::min(flushed, replica.high_watermark) : flushed;
}

Offset kept_by_repair(const broker::Partition& partition, Offset flushed) {
  const RepairFacts replica{.is_leader = partition.core().leader() != nullptr,
                            .is_damaged = log::damage_of(partition.log()).has_value(),
                            .high_watermark = partition.high_watermark()};
  return kept_by_repair(replica, flushed);
}

}  // namespace squall::scenarios
