// A server of the ZooKeeper ensemble, and its process.
#pragma once

#include "sim/node.h"

namespace squall::zookeeper {
class Node;
}

namespace squall::scenarios {

struct EnsembleNode {
  sim::Node* node = nullptr;
  const zookeeper::Node* server = nullptr;  // while its process runs
  bool wanted = true;                       // the supervisor starts it again when its process ends

  [[nodiscard]] bool is_up() const { return server != nullptr && node->state() == sim::NodeState::running && !node->paused(); }
};

}  // namespace squall::scenarios
