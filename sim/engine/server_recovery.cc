#include "sim/engine/server_recovery.h"

#include <fmt/format.h>

#include "raft/metadata/metadata_image.h"
#include "sim/targets/fault_injector.h"

namespace squall::scenarios {

std::optional<std::string> find_unrecovered_server(const Cluster& cluster) {
  const FaultInjector* const injector = cluster.target.fault_injector();
  for (const ServerNode& server : cluster.servers) {
    if (server.absent) continue;
    const bool is_stopping = injector != nullptr && injector->is_stopping(server.node);
    if (!server.serving || !cluster.is_up(server) || server.dir_failed || server.has_stopped_part || is_stopping)
      return server.name + " does not serve";
  }
  for (const EnsembleNode& server : cluster.ensemble) {
    if (!cluster.status_of(server).serves) return server.name + " does not serve";
  }
  if (!cluster.plan.has_brokers()) return std::nullopt;
  const auto image = cluster.newest_image();
  if (image == nullptr || !cluster.has_active_controller()) return "no controller is active";
  for (const ServerNode& server : cluster.servers) {
    if (server.is_current_broker() && !image->is_active(server.plan->id)) return server.name + " is fenced";
  }
  for (const auto& [name, topic] : image->topics) {
    for (std::size_t index = 0; index < topic->partitions.size(); ++index) {
      const raft::PartitionImage& partition = topic->partitions[index];
      if (partition.leader == no_node || partition.in_sync_replicas.size() < partition.replicas.size())
        return fmt::format("the ISR of {}/{} is incomplete", name, index);
    }
  }
  return std::nullopt;
}

}  // namespace squall::scenarios
