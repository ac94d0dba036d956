// Resolves the selectors of applications, injects their process faults, and runs the steps `deploy` and `scale`.
#pragma once

#include <cstddef>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "sim/engine/faults/fault_scheduler.h"
#include "sim/features/applications/programs/deployment.h"

namespace squall::scenarios {

class ApplicationFaults final : public ProgramFaults {
 public:
  // Registers itself with the cluster and the scheduler.
  ApplicationFaults(Cluster& cluster, FaultScheduler& scheduler, Deployments& deployments, supervisor::TimeMode mode);

  [[nodiscard]] bool has_program(NodeIndex node) const override { return replica_at(node) != nullptr; }
  [[nodiscard]] std::optional<AppliedFault> inject(const FaultSpec& spec, NodeIndex node, Random& random) override;
  // An application that was scaled to zero gets its initial replicas back.
  void heal();

 private:
  [[nodiscard]] ApplicationReplica* replica_at(NodeIndex node) const;
  void select(const Selector& selector, Random& random, std::vector<std::size_t>& nodes) const;
  [[nodiscard]] AppliedFault take_down(const FaultSpec& spec, ApplicationReplica& replica, Random& random);
  [[nodiscard]] std::optional<AppliedFault> pause(const FaultSpec& spec, ApplicationReplica& replica, Random& random);
  [[nodiscard]] AppliedFault jump_clock(const FaultSpec& spec, ApplicationReplica& replica, Random& random);
  [[nodiscard]] AppliedFault delay_threads(const FaultSpec& spec, ApplicationReplica& replica, Random& random);
  [[nodiscard]] std::expected<void, std::string> run_step(RunningStep& step, Random& random);

  Cluster& cluster_;
  Deployments& deployments_;
  supervisor::TimeMode mode_;
};

}  // namespace squall::scenarios
