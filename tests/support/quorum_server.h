// A minimal controller listener, for tests of the Raft shell without a broker.
#pragma once

#include "raft/shell/controller_node.h"
#include "raft/shell/quorum_node.h"

namespace squall::raft {

// Serves the quorum's requests until `listener` is closed. With a `controller`, it also serves those of brokers.
void serve_quorum(runtime::World& world, runtime::Listener& listener, std::string_view cluster_id, QuorumNode& quorum,
                  ControllerNode* controller = nullptr);

}  // namespace squall::raft
