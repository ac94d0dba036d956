#include "sim/engine/start_holds.h"

#include "core/base/assert.h"

namespace squall::scenarios {

std::function<void()> StartHolds::hold(NodeIndex node, FaultId fault) {
  const std::uint64_t id = next_hold_++;
  nodes_[node].holds.emplace(id, fault);
  if (!nodes_[node].deferred.empty()) target_.fault_statistics().hit(fault, target_.now());
  return [this, node, id] {
    const auto held = nodes_.find(node);
    if (held == nodes_.end() || held->second.holds.erase(id) == 0 || !held->second.holds.empty()) return;
    const auto released = nodes_.extract(held);
    for (const auto& start : released.mapped().deferred) start();
  };
}

bool StartHolds::defer(NodeIndex node, std::function<void()> start) {
  const auto held = nodes_.find(node);
  if (held == nodes_.end()) return false;
  SQUALL_ASSERT(!held->second.holds.empty(), "a deferred start has a hold to wait for");
  for (const auto& [id, fault] : held->second.holds) target_.fault_statistics().hit(fault, target_.now());
  held->second.deferred.push_back(std::move(start));
  return true;
}

}  // namespace squall::scenarios
