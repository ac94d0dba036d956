// How the harness and a target refer to a node.
#pragma once

#include <cstdint>

namespace squall::scenarios {

// Nodes are numbered from 0 in the order in which they are added: the servers of the plan, the workload clients, the control
// client, the ZooKeeper servers, then the servers and clients of the next cluster.
using NodeIndex = std::uint32_t;

}  // namespace squall::scenarios
