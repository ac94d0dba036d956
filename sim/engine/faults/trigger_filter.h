// Decides which events, disk calls and coverage probes count towards a fault's `on` trigger.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/engine/cluster.h"
#include "sim/targets/fault_injector.h"

namespace squall::scenarios {

class TriggerFilter {
 public:
  explicit TriggerFilter(Cluster& cluster) : cluster_{cluster} {}

  // The node has emitted node-started, which ends the start-up of its process.
  void node_started(NodeIndex node);

  [[nodiscard]] bool matches(const FaultSpec& spec, const runtime::ProductEvent& event) const;
  [[nodiscard]] bool matches(const FaultSpec& spec, const NodeActivity& activity) const;

 private:
  [[nodiscard]] bool accepts_node(const FaultSpec& spec, NodeIndex node) const;
  [[nodiscard]] bool is_server(NodeIndex node) const;

  Cluster& cluster_;
  std::vector<std::uint32_t> started_incarnations_;  // by node
};

}  // namespace squall::scenarios
