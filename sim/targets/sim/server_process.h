// The process of a broker or controller on a simulated node.
#pragma once

#include <memory>

#include "sim/targets/node_inspector.h"
#include "sim/targets/target.h"
#include "sim/world/node.h"

namespace squall::scenarios {

class RequestFaults;
class ServerObserver;

// The state of a broker or controller node that outlives its processes.
struct SimulatedServer {
  const ServerPlan* plan = nullptr;
  RequestFaults* request_faults = nullptr;
  const ServerInspector* inspector = nullptr;  // set while its process runs
  ServerObserver* observer = nullptr;          // null if invariants are not checked
  // Each operator command that runs in a fiber of its process holds a copy.
  std::shared_ptr<bool> commands = std::make_shared<bool>();
  bool formatted = false;
  bool ever_formatted = false;  // a controller that is formatted again is not an initial voter
  bool ran_repair = false;      // repair-metadata has completed since the last start that found corrupt metadata
};

// Runs in the node's main fiber. Returns after a controlled shutdown, a failed start or a fatal error.
void run_server_process(const TargetSetup& setup, SimulatedServer& server, sim::Node& node, runtime::World& world);

}  // namespace squall::scenarios
