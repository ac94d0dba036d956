#include "broker/zookeeper/controller/moves.h"

#include <algorithm>
#include <utility>

#include "core/base/reassignment.h"

namespace squall::zookeeper {
namespace {

Nodes less(Nodes nodes, const Nodes& others) {
  std::erase_if(nodes, [&](NodeId node) { return has(others, node); });
  return nodes;
}

// In sync are those of `replicas` alone, in the next leader epoch; who leads goes on if it can. Nothing if none of them is in
// sync: then others alone have what was committed.
std::optional<LeaderAndIsr> among(const Cluster& cluster, PartitionRef ref, const Nodes& replicas, const LeaderAndIsr& now) {
  LeaderAndIsr next = now;
  std::erase_if(next.in_sync, [&](NodeId node) { return !has(replicas, node); });
  if (next.in_sync.empty()) return std::nullopt;
  ++next.leader_epoch;
  const auto may_lead = [&](NodeId node) { return has(next.in_sync, node) && cluster.is_online(node, ref); };
  if (may_lead(now.leader)) return next;
  const auto leader = std::ranges::find_if(replicas, may_lead);
  next.leader = leader == replicas.end() ? no_node : *leader;
  return next;
}

}  // namespace

Nodes origin_of(const Assignment& assignment) { return less(assignment.replicas, assignment.adding); }
Nodes target_of(const Assignment& assignment) { return less(assignment.replicas, assignment.removing); }

std::optional<Partition> begin_move(const Cluster& cluster, PartitionRef ref, const Partition& partition, const Nodes& target) {
  Partition next = partition;
  next.assignment = {.replicas = target, .adding = {}, .removing = {}};
  if (!partition.state) return next;
  const Nodes origin = origin_of(partition.assignment);
  next.assignment.adding = less(target, origin);
  next.assignment.removing = less(origin, target);
  std::ranges::copy(next.assignment.removing, std::back_inserter(next.assignment.replicas));
  next.state = among(cluster, ref, next.assignment.replicas, *partition.state);
  return next.state ? std::optional{std::move(next)} : std::nullopt;
}

std::optional<Partition> finish_move(const Cluster& cluster, PartitionRef ref, const Partition& partition) {
  if (!is_moving(partition.assignment) || !partition.state) return std::nullopt;
  auto staying = reassigned(partition.assignment.replicas, partition.assignment.removing, partition.state->in_sync);
  if (!staying) return std::nullopt;
  Partition next = partition;
  next.state = among(cluster, ref, *staying, *partition.state);
  if (!next.state || next.state->leader == no_node) return std::nullopt;
  next.assignment = {.replicas = std::move(*staying), .adding = {}, .removing = {}};
  return next;
}

}  // namespace squall::zookeeper
