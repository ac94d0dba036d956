#include "sim/engine/operator/strimzi_order.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "core/base/config_text.h"
#include "core/base/sort.h"
#include "sim/model/cluster_model.h"

namespace squall::scenarios {
namespace {

// Each group is finished before the next begins.
enum class RollGroup : std::uint8_t {
  zookeepers,
  zookeeper_leader,
  controllers,
  active_controller,
  brokers,
  controller_broker
};

RollGroup roll_group_of(Cluster& cluster, NodeIndex node) {
  using enum RollGroup;
  const ServerNode* const server = cluster.server_at(node);
  if (server == nullptr) return cluster.ensemble_leader() == cluster.ensemble_at(node) ? zookeeper_leader : zookeepers;
  const bool is_active = cluster.view().active_controller() == server->plan->id;
  if (cluster.znodes_decide) return is_active ? controller_broker : brokers;
  if (!server->plan->is_controller) return brokers;
  return is_active ? active_controller : controllers;
}

std::int64_t min_in_sync_of(const Plan& plan, const raft::MetadataImage& image, const std::string& topic) {
  constexpr std::string_view key = "min.insync.replicas";
  const raft::ConfigValues& own = image.config_of(raft::ConfigResource::topic, topic);
  const auto found = own.find(key);
  const std::optional<std::string> text = found != own.end() ? found->second : plan.topic_value(topic, key, key);
  return config_text::parse_integer(text.value_or("1")).value_or(1);
}

// A partition that could never lose a replica does not hold up the restart.
std::optional<std::string> partition_in_need_of(RunningStep& step, const raft::MetadataImage& image, NodeId broker) {
  for (const auto& [name, topic] : image.topics) {
    const std::int64_t needed = min_in_sync_of(step.cluster.plan, image, name);
    for (std::size_t index = 0; index < topic->partitions.size(); ++index) {
      const raft::PartitionImage& partition = topic->partitions[index];
      const auto in_sync = static_cast<std::int64_t>(partition.in_sync_replicas.size());
      const bool is_needed = in_sync < needed ? partition.replicas.contains(broker)
                                              : in_sync == needed && partition.in_sync_replicas.contains(broker);
      // A lost or corrupt replica may never catch up. An operator then restarts the pod by hand.
      const auto may_stay_behind = [&](NodeId id) {
        return step.is_lost(id) || step.model.atlas.damaged_servers().contains(id);
      };
      if (is_needed && std::cmp_greater(partition.replicas.size(), needed) &&
          std::ranges::none_of(partition.replicas, may_stay_behind))
        return fmt::format("{}/{}", name, index);
    }
  }
  return std::nullopt;
}

// One or two controllers cannot keep a majority, so all others must be ready.
bool keeps_quorum_without(Cluster& cluster, const ServerNode& controller) {
  const auto is_voter = [](const ServerNode& one) { return one.plan->is_controller && !one.absent; };
  const std::int64_t voters = std::ranges::count_if(cluster.servers, is_voter);
  const std::int64_t others = std::ranges::count_if(cluster.servers, [&](const ServerNode& one) {
    return &one != &controller && is_voter(one) && is_pod_ready(cluster, one.node);
  });
  return others >= std::min(voters - 1, (voters / 2) + 1);
}

// Empty if the server may be restarted now.
std::optional<std::string> roll_obstacle(RunningStep& step, NodeIndex node) {
  Cluster& cluster = step.cluster;
  const ServerNode* const server = cluster.server_at(node);
  if (server == nullptr || !is_pod_ready(cluster, node)) return std::nullopt;
  if (server->plan->is_controller && !cluster.znodes_decide && !keeps_quorum_without(cluster, *server))
    return "a quorum without " + server->name;
  const auto partition = server->plan->is_broker ? partition_in_need_of(step, *step.image(), server->plan->id) : std::nullopt;
  return partition.transform(
      [&](const std::string& name) { return fmt::format("min.insync.replicas of {} without {}", name, server->name); });
}

}  // namespace

bool is_pod_ready(Cluster& cluster, NodeIndex node) {
  if (const ServerNode* server = cluster.server_at(node)) return server->serving && cluster.is_up(*server);
  const EnsembleNode& member = *cluster.ensemble_at(node);
  return member.wanted && cluster.is_up(member) && cluster.status_of(member).serves;
}

NodeIndex await_strimzi_choice(RunningStep& step, std::span<const NodeIndex> left) {
  Cluster& cluster = step.cluster;
  while (true) {
    // Pods that are not ready come first, so that no restart takes down a second server.
    std::vector<NodeIndex> order{left.begin(), left.end()};
    stable_sort_by(order, [&](NodeIndex node) { return std::pair{roll_group_of(cluster, node), is_pod_ready(cluster, node)}; });
    const RollGroup group = roll_group_of(cluster, order.front());
    std::erase_if(order, [&](NodeIndex node) { return roll_group_of(cluster, node) != group; });
    std::string awaited;
    for (const NodeIndex node : order) {
      const std::optional<std::string> obstacle = roll_obstacle(step, node);
      if (!obstacle) return node;
      if (awaited.empty()) awaited = *obstacle;
    }
    step.wait(awaited);
  }
}

}  // namespace squall::scenarios
