// The effects of faults in the simulator.
#pragma once

#include <optional>
#include <set>

#include "sim/targets/fault_injector.h"
#include "sim/targets/sim/simulated_nodes.h"

namespace squall::scenarios {

class LinkFaultObserver {
 public:
  // `random` is a copy from before the fault sampled its parameters. The observer may extend the fault's `undo` and `cancel`.
  virtual void injected(const FaultSpec& spec, NodeIndex from, NodeIndex to, const Random& random, AppliedFault& fault) = 0;
  virtual void healed() = 0;

 protected:
  ~LinkFaultObserver() = default;
};

class SimulatedFaults final : public FaultInjector {
 public:
  SimulatedFaults(sim::Simulation& simulation, SimulatedNodes& nodes) : simulation_{simulation}, nodes_{nodes} {}

  [[nodiscard]] bool supports(FaultKind) const override { return true; }
  [[nodiscard]] std::optional<AppliedFault> inject_on_node(const FaultSpec& spec, NodeIndex node, Random& random) override;
  [[nodiscard]] AppliedFault inject_on_link(const FaultSpec& spec, NodeIndex from, NodeIndex to, Random& random) override;
  [[nodiscard]] std::optional<AppliedFault> inject_on_requests(const FaultSpec& spec, const RequestScope& scope,
                                                               Random& random) override;
  [[nodiscard]] std::optional<AppliedFault> inject_on_store(const FaultSpec& spec, const std::vector<NodeIndex>& brokers,
                                                            Random& random) override;
  [[nodiscard]] FaultId kill(const FaultSpec& spec, NodeIndex node, Random& random) override;
  FaultId replace_disks(NodeIndex server) override;
  void reset_connections(NodeIndex from, NodeIndex to, FaultId fault) override;
  void isolate(NodeIndex node) override;
  void observe(TriggerSource source, std::function<void(const NodeActivity&)> observer) override;
  void interrupt(std::move_only_function<void()> callback) override { simulation_.interrupt(std::move(callback)); }
  [[nodiscard]] bool is_stopping(NodeIndex node) const override { return nodes_.machine(node).stopping(); }
  void heal_network() override;
  void heal_node(NodeIndex node) override;
  void hold_cores(NodeIndex node, Duration time) override {
    nodes_.machine(node).cores().occupy(simulation_.now(), simulation_.now() + time);
  }
  void double_disk_sizes(NodeIndex node) override;

  // A coverage probe was hit for the first time in the run.
  void probe_hit(std::string_view name);
  // At most one, which must outlive the run.
  void observe_link_faults(LinkFaultObserver* observer) { link_observer_ = observer; }

 private:
  [[nodiscard]] FaultId wipe(NodeIndex node);
  [[nodiscard]] AppliedFault apply_link_fault(const FaultSpec& spec, NodeIndex from, NodeIndex to, Random& random);

  LinkFaultObserver* link_observer_ = nullptr;
  sim::Simulation& simulation_;
  SimulatedNodes& nodes_;
  std::set<NodeIndex> watched_;  // by `accept_lasting_losses`
  std::set<NodeIndex> wiped_;
  std::function<void(const NodeActivity&)> probe_observer_;
};

// The `undo` or `cancel` of a fault of the node, its disks or its links.
[[nodiscard]] std::function<void()> end_of(sim::Node& node, FaultId fault);
// A fault that the scheduler ends after `lasts`.
[[nodiscard]] AppliedFault undone_after(Duration lasts, sim::Node& node, FaultId fault, std::string description);
// A fault that ends by itself after `lasts`.
[[nodiscard]] AppliedFault expiring_after(Duration lasts, sim::Node& node, FaultId fault, std::string description);

// Injects a fault that sim/world/timed_fault.h describes, or one node's part of a swizzle. Empty for all other kinds.
[[nodiscard]] std::optional<AppliedFault> inject_timed_fault(const FaultSpec& spec, sim::Node& node, Random& random);

[[nodiscard]] sim::PowerCut sample_power_cut(const FaultSpec& spec, Random& random);

// Injects a disk fault into a random data disk of the node. Empty if it has none.
[[nodiscard]] std::optional<AppliedFault> inject_disk_fault(const FaultSpec& spec, sim::Node& node, Random& random);

// file_faults.cc. The faults are empty if the node has no such file.
// bit_rot in the batches of files of the class `wanted`.
[[nodiscard]] std::optional<AppliedFault> corrupt_batches(const FaultSpec& spec, std::string_view wanted, sim::Node& node,
                                                          Random& random);
[[nodiscard]] std::optional<AppliedFault> lose_file(const FaultSpec& spec, sim::Node& node, Random& random);
// Empty unless the disk's newest flipped bit is in an intact batch of a segment or metadata snapshot.
[[nodiscard]] std::optional<StoredDamage> describe_last_flip(sim::Disk& disk);
// Empty unless `path` is a file of a log.
[[nodiscard]] std::optional<StoredDamage> describe_lost_write(sim::Disk& disk, const std::string& path);

// loss_acceptance.cc. Each watches the node until the run ends.
void accept_lasting_losses(sim::Simulation& simulation, const SimulatedNode& node, int seconds_offline);
void accept_loss_of_disks(sim::Simulation& simulation, const SimulatedNode& node);

}  // namespace squall::scenarios
