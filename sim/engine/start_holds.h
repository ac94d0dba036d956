// Keeps a node's process from starting until all faults and operator steps that stop or pause the node have ended.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "sim/targets/target.h"
#include "sim/verdict/fault_statistics.h"

namespace squall::scenarios {

class StartHolds {
 public:
  explicit StartHolds(Target& target) : target_{target} {}

  // Returns the function that releases the hold. It does nothing on a second call or after `clear`. `fault` may be 0.
  [[nodiscard]] std::function<void()> hold(NodeIndex node, FaultId fault);
  // False if the node may start now. Otherwise `start` is called after the node's last hold is released, and each fault that
  // holds the node counts an effect.
  [[nodiscard]] bool defer(NodeIndex node, std::function<void()> start);
  // Drops all holds and deferred starts. The caller starts the nodes.
  void clear() { nodes_.clear(); }

 private:
  struct HeldNode {
    std::map<std::uint64_t, FaultId> holds;  // Invariant: not empty.
    std::vector<std::function<void()>> deferred;
  };

  Target& target_;
  std::map<NodeIndex, HeldNode> nodes_;
  std::uint64_t next_hold_ = 0;
};

}  // namespace squall::scenarios
