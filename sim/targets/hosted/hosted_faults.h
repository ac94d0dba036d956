// The simulator's faults, as far as they reach a server that is an unmodified program.
#pragma once

#include <map>
#include <utility>

#include "sim/programs/recorded_delays.h"
#include "sim/targets/fault_injector.h"
#include "sim/targets/hosted/hosted_server.h"
#include "sim/world/simulation.h"

namespace squall::scenarios {

[[nodiscard]] bool reaches_hosted_servers(FaultKind kind);

class HostedFaults final : public FaultInjector {
 public:
  HostedFaults(FaultInjector& simulated, sim::Simulation& simulation, std::map<NodeIndex, HostedServer>& servers)
      : simulated_{simulated}, simulation_{simulation}, servers_{servers} {}

  [[nodiscard]] bool supports(FaultKind kind) const override { return reaches_hosted_servers(kind); }
  [[nodiscard]] FaultId kill(const FaultSpec& spec, NodeIndex node, Random& random) override;
  FaultId replace_disks(NodeIndex server) override;
  [[nodiscard]] bool is_cut_from_servers(NodeIndex node) const override;

  [[nodiscard]] std::optional<AppliedFault> inject_on_node(const FaultSpec& spec, NodeIndex node, Random& random) override;
  [[nodiscard]] AppliedFault inject_on_link(const FaultSpec& spec, NodeIndex from, NodeIndex to, Random& random) override {
    return simulated_.inject_on_link(spec, from, to, random);
  }
  [[nodiscard]] std::optional<AppliedFault> inject_on_requests(const FaultSpec& spec, const RequestScope& scope,
                                                               Random& random) override {
    return simulated_.inject_on_requests(spec, scope, random);
  }
  void reset_connections(NodeIndex from, NodeIndex to, FaultId fault) override {
    simulated_.reset_connections(from, to, fault);
  }
  void isolate(NodeIndex node) override { simulated_.isolate(node); }
  void observe(TriggerSource source, std::function<void(const NodeActivity&)> observer) override {
    simulated_.observe(source, std::move(observer));
  }
  void interrupt(std::move_only_function<void()> callback) override { simulated_.interrupt(std::move(callback)); }
  [[nodiscard]] bool is_stopping(NodeIndex node) const override { return simulated_.is_stopping(node); }
  void heal_network() override { simulated_.heal_network(); }
  void heal_node(NodeIndex node) override;
  void double_disk_sizes(NodeIndex node) override { simulated_.double_disk_sizes(node); }
  [[nodiscard]] const supervisor::RecordedDelays& delays() const { return delays_; }

 private:
  FaultInjector& simulated_;
  sim::Simulation& simulation_;
  std::map<NodeIndex, HostedServer>& servers_;
  supervisor::RecordedDelays delays_;
};

}  // namespace squall::scenarios
