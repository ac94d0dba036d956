#include "raft/metadata/unclean_recovery.h"

#include <algorithm>

namespace squall::raft {

bool awaits_log_comparison(const MetadataImage& image, const PartitionImage& partition) {
  if (partition.leader != no_node || partition.replicas.size() < 2 || !partition.eligible_leader_replicas().empty())
    return false;
  if (!partition.in_sync_replicas.empty() && partition.recovery != LeaderRecovery::recovering) return false;
  return std::ranges::all_of(partition.replicas, [&](NodeId replica) {
    const BrokerImage* const broker = image.brokers.get(replica);
    return broker == nullptr || broker->features.contains(unclean_recovery_feature);
  });
}

NodeId last_leader_of(const PartitionImage& partition) {
  const NodeList& last = partition.in_sync_replicas.empty() ? partition.last_known_leaders() : partition.in_sync_replicas;
  return last.size() == 1 && partition.replicas.contains(last.front()) ? last.front() : no_node;
}

}  // namespace squall::raft
