#include "sim/features/kubernetes/drain.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/reached.h"
#include "sim/engine/operator/strimzi_order.h"
#include "sim/engine/supervisor.h"

namespace squall::scenarios {
namespace {

bool has_no_pod(Cluster& cluster, NodeIndex node) {
  const ServerNode* const server = cluster.server_at(node);
  return server != nullptr && server->absent;
}

// ZooKeeper has a disruption budget of its own.
std::int64_t unavailable_peers_of(Cluster& cluster, NodeIndex node) {
  const auto is_missing = [&](const auto& one) {
    return one.node != node && !has_no_pod(cluster, one.node) && !is_pod_ready(cluster, one.node);
  };
  return cluster.server_at(node) != nullptr ? std::ranges::count_if(cluster.servers, is_missing)
                                            : std::ranges::count_if(cluster.ensemble, is_missing);
}

// Starts the node again `down` after its process has ended, unless the heal has started it.
void start_after_exit(Cluster& cluster, NodeIndex node, std::uint32_t incarnation, Duration down,
                      std::function<void()> release) {
  constexpr Duration interval = std::chrono::milliseconds{100};
  const bool is_stopping = cluster.target.has_process(node) && cluster.target.incarnation(node) == incarnation;
  cluster.target.after(is_stopping ? interval : down, [=, &cluster, release = std::move(release)] {
    if (cluster.stopping) return;
    if (is_stopping) return start_after_exit(cluster, node, incarnation, down, release);
    release();
    if (cluster.target.incarnation(node) == incarnation) start_again(cluster, node);
  });
}

void evict_pod(RunningStep& step, NodeIndex node, Duration down) {
  Cluster& cluster = step.cluster;
  reached<"kubernetes: a drain evicts a pod">();
  if (ServerNode* const server = cluster.server_at(node)) {
    server->wanted = server->serving = false;
  } else {
    cluster.ensemble_at(node)->wanted = false;
  }
  step.note(fmt::format("{} is evicted, and is down for {}", cluster.node_names[node], show(down)), down);
  cluster.on_pod_deletion(node);
  std::function<void()> release = cluster.start_holds.hold(node, 0);
  cluster.target.request_stop(node);
  start_after_exit(cluster, node, cluster.target.incarnation(node), down, std::move(release));
}

}  // namespace

StepResult run_drain(RunningStep& step, std::span<const NodeIndex> targets, Random& random) {
  if (targets.empty()) return std::unexpected("`node` matches no server");
  Cluster& cluster = step.cluster;
  const std::int64_t budget = step.spec.value("max_unavailable").draw(random);
  std::vector<std::string> names;
  for (const NodeIndex node : targets) names.push_back(cluster.node_names[node]);
  step.begin(fmt::format("drain of {}, with at most {} unavailable", fmt::join(names, ", "), budget), names);
  for (const NodeIndex node : targets) {
    step.wait_until("the disruption budget for " + cluster.node_names[node],
                    [&] { return unavailable_peers_of(cluster, node) < budget; });
    if (!has_no_pod(cluster, node)) evict_pod(step, node, step.spec.value("for").draw_duration(random));
  }
  for (const NodeIndex node : targets)
    step.wait_until(cluster.node_names[node] + " to serve",
                    [&] { return has_no_pod(cluster, node) || is_pod_ready(cluster, node); });
  return {};
}

}  // namespace squall::scenarios
