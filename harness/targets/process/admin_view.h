// The `ClusterView` of a real cluster, which polls the servers' admin API.
#pragma once

#include <functional>
#include <memory>

#include "harness/targets/cluster_view.h"
#include "harness/targets/process/layout.h"

namespace squall::scenarios {

// All references outlive the view.
struct AdminViewSetup {
  // No network fault affects this world's connections. Its clock is not the target's.
  // The target ends every fiber of this world, the youngest first, before it destroys the view.
  runtime::World& world;
  const Plan& plan;
  const ClusterLayout& cluster;
  // Whether the node has a process that has become ready and is not paused.
  std::function<bool(const NodeLayout&)> is_responsive;
  std::function<bool()> controller_is_in_zookeeper;
};

// Spawns its polling fibers in `setup.world`. Called once, before any server has started. The view's methods do not wait.
[[nodiscard]] std::unique_ptr<ClusterView> make_admin_view(AdminViewSetup setup);

}  // namespace squall::scenarios
