#include "harness/features/replication/liveness_core.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "harness/targets/fault_injector.h"

namespace squall::scenarios {

std::optional<LivenessCore> LivenessCore::cut_out(RunContext& run) {
  const Plan& plan = run.plan;
  const auto destroys = [](const FaultSpec& fault) { return fault_info(fault.kind).harm == Harm::stored; };
  std::vector<std::pair<NodeIndex, NodeId>> spare;
  for (const ServerNode& server : run.servers) {
    const bool needed = (server.plan->is_controller && (plan.controller_count() < 3 || plan.dynamic_voters)) ||
                        (server.plan->is_broker && std::ranges::count_if(run.servers, &ServerNode::is_current_broker) < 2);
    if (!needed && !server.absent) spare.emplace_back(server.node, server.plan->id);
  }
  for (const EnsembleNode& server : run.ensemble) {
    if (plan.ensemble >= 3) spare.emplace_back(server.node, no_node);
  }
  if (spare.empty() || plan.migration || std::ranges::any_of(plan.faults, destroys)) {
    run.timeline.add(run.now(), EntryKind::phase, "no server is isolated, because the cluster needs all of them");
    return std::nullopt;
  }
  Random random = run.target.fork_random("outside the core");
  const auto [outsider, id] = spare[random.below(spare.size())];
  run.target.fault_injector()->isolate(outsider);
  run.quiet.fault(FaultKind::partition, run.now(), Duration{});
  run.timeline.add(run.now(), EntryKind::phase,
                   fmt::format("the core is healed, and {} is isolated from it", run.node_names[outsider]));
  return LivenessCore{run, outsider, id};
}

bool LivenessCore::is_settled(PartitionId partition) {
  const PartitionHistory& history = run_->checks.history().partition(partition);
  const auto known = run_->view().partition(history.topic(), history.partition());
  if (!known) return false;
  const auto inside = [this](const std::vector<NodeId>& nodes) { return std::ssize(nodes) - std::ranges::count(nodes, id_); };
  // In ZooKeeper mode a broker's removal can miss the replica of a new partition.
  const std::int64_t removed = std::ranges::count_if(run_->servers, [&](const ServerNode& server) {
    return run_->znodes_decide && server.absent && std::ranges::count(known->replicas, server.plan->id) > 0;
  });
  const std::int64_t replicas = inside(known->replicas) - removed;
  if (known->leader == no_node) {
    return replicas < std::ssize(known->replicas) && inside(known->in_sync) + inside(known->eligible) == 0;
  }
  if (inside(known->in_sync) != replicas || std::ssize(known->in_sync) != replicas) return false;
  constexpr std::string_view key = "min.insync.replicas";
  const auto wanted = parse_quantity(run_->plan.topic_value(history.topic(), key, key).value_or("1"), Unit::count);
  if (wanted && replicas >= *wanted) writable_.push_back(partition);
  return true;
}

bool LivenessCore::has_left_core(const PartitionHistory& partition) const {
  const auto known = run_->view().partition(partition.topic(), partition.partition());
  if (!known || std::ranges::count(known->replicas, id_) == 0) return false;
  // A later reassignment may list replicas in the core again, but they have no leader to copy from.
  const auto is_in_core = [this](NodeId replica) { return replica != id_; };
  if (std::ranges::none_of(known->in_sync, is_in_core) && std::ranges::none_of(known->eligible, is_in_core)) return true;
  constexpr std::string_view key = "min.insync.replicas";
  const auto wanted = parse_quantity(run_->plan.topic_value(partition.topic(), key, key).value_or("1"), Unit::count);
  return wanted && std::ssize(known->replicas) - 1 < *wanted;
}

std::optional<std::string> LivenessCore::lacks() {
  for (const ServerNode& server : run_->servers) {
    if (server.absent) continue;
    if (server.node != outsider_ && (!server.serving || server.dir_failed)) return server.name + " is not serving";
  }
  if (!run_->has_active_controller() || run_->view().active_controller() == id_) return "it has no active controller";
  std::erase_if(awaited_, [this](PartitionId partition) { return is_settled(partition); });
  if (awaited_.empty()) return std::nullopt;
  const PartitionHistory& history = run_->checks.history().partition(awaited_.front());
  const PartitionView known = run_->view().partition(history.topic(), history.partition()).value_or(PartitionView{});
  return fmt::format("{}/{} has leader {} and ISR [{}] of replicas [{}]", history.topic(), history.partition(), known.leader,
                     fmt::join(known.in_sync, ", "), fmt::join(known.replicas, ", "));
}

void LivenessCore::fail(std::string_view what) const {
  run_->checks.report({"core_recovers",
                       fmt::format("the cluster does not work without {} within {}: {}", run_->node_names[outsider_],
                                   show(run_->scenario.run.heal), what),
                       run_->now()});
}

}  // namespace squall::scenarios
