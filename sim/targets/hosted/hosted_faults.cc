#include "sim/targets/hosted/hosted_faults.h"

#include <algorithm>
#include <array>

#include "sim/targets/sim/simulated_faults.h"
#include "sim/targets/thread_faults.h"
#include "sim/world/network.h"

namespace squall::scenarios {

bool reaches_hosted_servers(FaultKind kind) { return has_trait(kind, FaultTrait::on_hosted_servers); }

FaultId HostedFaults::kill(const FaultSpec& spec, NodeIndex node, Random& random) {
  if (spec.kind == FaultKind::power_cut && servers_.contains(node))
    return servers_.at(node).disks().power_cut(sample_power_cut(spec, random), random);
  if (spec.kind == FaultKind::lose_broker && servers_.contains(node)) return servers_.at(node).disks().power_cut({}, random);
  return spec.kind == FaultKind::wipe && servers_.contains(node) ? replace_disks(node) : simulated_.kill(spec, node, random);
}

std::optional<AppliedFault> HostedFaults::inject_on_node(const FaultSpec& spec, NodeIndex node, Random& random) {
  if ((spec.kind == FaultKind::bit_rot || spec.kind == FaultKind::lose_file) && servers_.contains(node)) {
    std::optional<AppliedFault> fault;
    servers_.at(node).disks().damage([&] { fault = simulated_.inject_on_node(spec, node, random); });
    // The checks follow located damage through the repairs that a server reports, and programs report none.
    if (fault) fault->damage.clear();
    return fault;
  }
  if (!is_thread_fault(spec.kind) || !servers_.contains(node)) return simulated_.inject_on_node(spec, node, random);
  const std::string name{simulation_.node(node).name()};
  const FaultId id = simulation_.inject(fault_info(spec.kind).name, name);
  return inject_thread_fault(spec, random, name, id, servers_.at(node).thread_faults(),
                             [this, id, name](const supervisor::DelayedThread& thread) {
                               simulation_.hit(id);
                               record_delay(delays_, {simulation_.now(), name, thread});
                             });
}

void HostedFaults::heal_node(NodeIndex node) {
  if (servers_.contains(node)) servers_.at(node).thread_faults().clear();
  simulated_.heal_node(node);
}

FaultId HostedFaults::replace_disks(NodeIndex server) {
  servers_.at(server).wipe();
  return simulation_.node(server).wipe();
}

bool HostedFaults::is_cut_from_servers(NodeIndex node) const {
  const auto is_blocked = [this](NodeIndex from, NodeIndex to) {
    return simulation_.network().link(simulation_.node(from), simulation_.node(to)).blocked();
  };
  return std::ranges::any_of(servers_, [&](const auto& other) {
    return simulation_.node(other.first).state() == sim::NodeState::running &&
           (is_blocked(node, other.first) || is_blocked(other.first, node));
  });
}

}  // namespace squall::scenarios
