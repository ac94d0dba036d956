#include "harness/features/replication/liveness_core.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "harness/engine/engine_checks.h"
#include "harness/targets/fault_injector.h"
#include "harness/verdict/check.h"

namespace squall::scenarios {

std::optional<LivenessCore> LivenessCore::cut_out(Cluster& cluster, ClusterModel& model) {
  const Plan& plan = cluster.plan;
  const auto destroys = [](const FaultSpec& fault) { return fault_info(fault.kind).harm == Harm::stored; };
  std::vector<std::pair<NodeIndex, NodeId>> spare;
  for (const ServerNode& server : cluster.servers) {
    const bool needed = (server.plan->is_controller && (plan.controller_count() < 3 || plan.dynamic_voters)) ||
                        (server.plan->is_broker && std::ranges::count_if(cluster.servers, &ServerNode::is_current_broker) < 2);
    if (!needed && !server.absent) spare.emplace_back(server.node, server.plan->id);
  }
  for (const EnsembleNode& server : cluster.ensemble) {
    if (plan.ensemble >= 3) spare.emplace_back(server.node, no_node);
  }
  if (spare.empty() || plan.migration || std::ranges::any_of(plan.faults, destroys)) {
    cluster.timeline.add(cluster.now(), EntryKind::phase, "no server is isolated, because the cluster needs all of them");
    return std::nullopt;
  }
  Random random = cluster.target.fork_random("outside the core");
  const auto [outsider, id] = spare[random.below(spare.size())];
  cluster.target.fault_injector()->isolate(outsider);
  model.quiet.fault(FaultKind::partition, cluster.now(), Duration{});
  cluster.timeline
      .add(cluster.now(), EntryKind::phase,
           fmt::format("the core is healed, and {} is isolated from it", cluster.node_names[outsider]))
      .code = EntryCode::core_isolated;
  return LivenessCore{cluster, model, outsider, id};
}

bool LivenessCore::is_settled(PartitionId partition) {
  const PartitionHistory& history = model_->history.partition(partition);
  const auto known = cluster_->view().partition(history.topic(), history.partition());
  if (!known) return false;
  const auto inside = [this](const std::vector<NodeId>& nodes) { return std::ssize(nodes) - std::ranges::count(nodes, id_); };
  // In ZooKeeper mode a broker's removal can miss the replica of a new partition.
  const std::int64_t removed = std::ranges::count_if(cluster_->servers, [&](const ServerNode& server) {
    return cluster_->znodes_decide && server.absent && std::ranges::count(known->replicas, server.plan->id) > 0;
  });
  const std::int64_t replicas = inside(known->replicas) - removed;
  if (known->leader == no_node) {
    return replicas < std::ssize(known->replicas) && inside(known->in_sync) + inside(known->eligible) == 0;
  }
  if (inside(known->in_sync) != replicas || std::ssize(known->in_sync) != replicas) return false;
  constexpr std::string_view key = "min.insync.replicas";
  const auto wanted = parse_quantity(cluster_->plan.topic_value(history.topic(), key, key).value_or("1"), Unit::count);
  if (wanted && replicas >= *wanted) writable_.push_back(partition);
  return true;
}

bool LivenessCore::has_left_core(const PartitionHistory& partition) const {
  const auto known = cluster_->view().partition(partition.topic(), partition.partition());
  if (!known || std::ranges::count(known->replicas, id_) == 0) return false;
  // A later reassignment may list replicas in the core again, but they have no leader to copy from.
  const auto is_in_core = [this](NodeId replica) { return replica != id_; };
  if (std::ranges::none_of(known->in_sync, is_in_core) && std::ranges::none_of(known->eligible, is_in_core)) return true;
  constexpr std::string_view key = "min.insync.replicas";
  const auto wanted = parse_quantity(cluster_->plan.topic_value(partition.topic(), key, key).value_or("1"), Unit::count);
  return wanted && std::ssize(known->replicas) - 1 < *wanted;
}

std::optional<std::string> LivenessCore::lacks() {
  for (const ServerNode& server : cluster_->servers) {
    if (server.absent) continue;
    if (server.node != outsider_ && (!server.serving || server.dir_failed)) return server.name + " is not serving";
  }
  if (!cluster_->has_active_controller() || cluster_->view().active_controller() == id_) return "it has no active controller";
  std::erase_if(awaited_, [this](PartitionId partition) { return is_settled(partition); });
  if (awaited_.empty()) return std::nullopt;
  const PartitionHistory& history = model_->history.partition(awaited_.front());
  const PartitionView known = cluster_->view().partition(history.topic(), history.partition()).value_or(PartitionView{});
  return fmt::format("{}/{} has leader {} and ISR [{}] of replicas [{}]", history.topic(), history.partition(), known.leader,
                     fmt::join(known.in_sync, ", "), fmt::join(known.replicas, ", "));
}

void LivenessCore::fail(CheckList& checks, std::string_view code, const Subject& subject, std::string_view what) const {
  Check{checks, core_recovers_check}.fail(
      code, subject,
      fmt::format("the cluster does not work without {} within {}: {}", cluster_->node_names[outsider_],
                  show(cluster_->scenario.run.heal), what));
}

}  // namespace squall::scenarios
