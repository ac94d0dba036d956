#include "raft/controller/resigned_election.h"

#include <algorithm>

#include "core/base/assert.h"
#include "raft/metadata/resigned_replica.h"

namespace squall::raft {

std::optional<protocol::PartitionChangeRecord> elect_resigned_replica(const MetadataImage& image, PartitionKey key) {
  const PartitionImage& partition = *image.find(key);
  SQUALL_ASSERT(partition.leader == no_node, "an unclean election replaces no leader");
  const auto has_resigned = [&](NodeId node) {
    const std::optional<Uuid> directory = partition.directory_of(node);
    return directory && image.is_active(node) &&
           std::ranges::count(image.brokers.get(node)->log_dirs, resigned_directory(*directory)) > 0;
  };
  for (const NodeList* const candidates :
       {&partition.in_sync_replicas, &partition.last_known_leaders(), &partition.eligible_leader_replicas()}) {
    const auto* const leader = std::ranges::find_if(*candidates, has_resigned);
    if (leader == candidates->end()) continue;
    protocol::PartitionChangeRecord record;
    record.topic_id = key.topic;
    record.partition_id = key.partition;
    record.leader = leader->value();
    record.isr = {leader->value()};
    record.leader_recovery_state = static_cast<std::int8_t>(LeaderRecovery::recovering);
    if (!partition.eligible_leader_replicas().empty()) record.eligible_leader_replicas.emplace();
    if (!partition.last_known_leaders().empty()) record.last_known_elr.emplace();
    return record;
  }
  return std::nullopt;
}

}  // namespace squall::raft
