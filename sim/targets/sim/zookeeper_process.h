// The process of a ZooKeeper server on a simulated node.
#pragma once

#include <cstdint>

#include "sim/targets/node_inspector.h"
#include "sim/targets/target.h"
#include "sim/world/node.h"

namespace squall::scenarios {

class ZabObserver;

struct SimulatedZooKeeper {
  std::int64_t id = 0;                            // 0: the node is not a ZooKeeper server
  const ZooKeeperInspector* inspector = nullptr;  // set while its process runs
  ZabObserver* observer = nullptr;                // null if invariants are not checked
};

// Runs in the node's main fiber. Returns after a controlled shutdown, a failed start or a fatal error.
void run_zookeeper_process(const TargetSetup& setup, SimulatedZooKeeper& server, sim::Node& node, runtime::World& world);

}  // namespace squall::scenarios
