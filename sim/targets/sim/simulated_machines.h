// Reads the load of the simulator's machines, and the state of its connections.
#pragma once

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "sim/targets/machine_inspector.h"
#include "sim/world/simulation.h"

namespace squall::scenarios {

// The times that the server's listeners have waited for a connection quota.
[[nodiscard]] std::int64_t delayed_accepts_of(runtime::World& world);

class SimulatedMachines final : public MachineInspector {
 public:
  explicit SimulatedMachines(sim::Simulation& simulation) : simulation_{simulation} {}

  void sample() override;
  [[nodiscard]] const MachineLoad& load(NodeIndex node) const override { return machines_.at(node).load; }
  [[nodiscard]] FaultId cut_by(NodeIndex one, NodeIndex other) const override;
  [[nodiscard]] bool has_late_name(NodeIndex node) const override;
  [[nodiscard]] PathState path(NodeIndex client, NodeIndex server) override;
  [[nodiscard]] bool is_throttled(NodeIndex client, NodeIndex server) const override;

 private:
  struct Machine {
    MachineLoad load;
    Duration cpu_busy{};
    std::vector<Duration> disks_busy;
    std::int64_t delayed_accepts = 0;
    Instant delays_accepts_until{};
  };

  void sample(sim::Node& node, Machine& machine, Duration elapsed) const;

  sim::Simulation& simulation_;
  Instant sampled_;
  Instant sampled_before_;
  std::vector<Machine> machines_;
  std::optional<std::map<std::pair<NodeIndex, NodeIndex>, PathState>> paths_;  // those that are not free
};

}  // namespace squall::scenarios
