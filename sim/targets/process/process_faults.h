// Injects faults into real processes with signals, and into their network with nftables.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <vector>

#include "sim/targets/fault_injector.h"
#include "sim/targets/process/private_network.h"

namespace squall::scenarios {

class ProcessTarget;

class ProcessFaults final : public FaultInjector {
 public:
  explicit ProcessFaults(ProcessTarget& target) : target_{target} {}

  // Applies changes of the cuts, and counts the packets that they stop. Runs in a fiber, and returns only with an error.
  [[nodiscard]] std::string maintain_cuts(runtime::World& world, PrivateNetwork& network);

  [[nodiscard]] bool supports(FaultKind kind) const override;
  [[nodiscard]] std::optional<AppliedFault> inject_on_node(const FaultSpec& spec, NodeIndex node, Random& random) override;
  [[nodiscard]] AppliedFault inject_on_link(const FaultSpec& spec, NodeIndex from, NodeIndex to, Random& random) override;
  [[nodiscard]] FaultId kill(const FaultSpec& spec, NodeIndex node, Random& random) override;
  FaultId replace_disks(NodeIndex server) override;
  void reset_connections(NodeIndex from, NodeIndex to, FaultId fault) override;
  void isolate(NodeIndex node) override;
  void observe(TriggerSource source, std::function<void(const NodeActivity&)> observer) override;
  void interrupt(std::move_only_function<void()> callback) override;
  [[nodiscard]] bool is_stopping(NodeIndex node) const override;
  [[nodiscard]] bool is_cut_from_servers(NodeIndex node) const override;
  void heal_network() override;
  void heal_node(NodeIndex node) override;

 private:
  FaultId record_with_effect(std::string_view kind, NodeIndex node);
  FaultId cut(NodeIndex from, NodeIndex to, bool both_ways, bool refuses);

  ProcessTarget& target_;
  std::vector<LinkCut> cuts_;
  bool cuts_changed_ = false;
  std::map<NodeIndex, std::set<FaultId>> pauses_;
};

}  // namespace squall::scenarios
