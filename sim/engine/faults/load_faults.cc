// Faults that the load or Kubernetes has caused. The checks and the report treat them like the scenario's own faults, but they
// can also happen before its fault phase and after the heal.
#include "core/base/assert.h"
#include "sim/engine/faults/fault_scheduler.h"
#include "sim/engine/supervisor.h"

namespace squall::scenarios {

FaultId FaultScheduler::kill_unscripted(const FaultSpec& spec, NodeIndex node) {
  const Harm harm = fault_info(spec.kind).harm;
  cluster_.settle_clients();
  ServerNode* const server = cluster_.server_at(node);
  if (harm == Harm::stored && (server == nullptr || server->plan->is_controller)) model_.quiet.metadata_wiped();
  if (server != nullptr) {
    server->serving = false;
    model_.atlas.flushes_stopped(server->plan->id, cluster_.now());
    model_.atlas.struck(harm, server->plan->id, cluster_.now());
  } else if (harm == Harm::stored) {
    cluster_.on_ensemble_damage(node, /*is_corrupt=*/false);
    model_.atlas.znodes_lost();
  }
  Random unused{0};
  return injector_->kill(spec, node, unused);
}

void FaultScheduler::inject_by_load(const LoadFault& fault) {
  const NodeIndex node = fault.node;
  SQUALL_ASSERT(cluster_.server_at(node) != nullptr || cluster_.ensemble_at(node) != nullptr, "only servers have such faults");
  SQUALL_ASSERT(cluster_.target.has_process(node) != (fault.kind == FaultKind::wipe), "only a stopped server loses its disks");
  FaultSpec spec;
  spec.name = fault.name;
  spec.kind = fault.kind;
  spec.values = {{"for", Value::fixed(fault.lasts.count(), Unit::duration)}};
  AppliedFault applied;
  if (fault.kind == FaultKind::pause) {
    Random unused{0};
    applied = injector_->inject_on_node(spec, node, unused).value_or(AppliedFault{});
    model_.quiet.fault_target(fault.kind, node);
    model_.atlas.slowed(cluster_.now(), cluster_.now() + fault.lasts);
  } else {
    if (fault.is_by_load) last_load_crash_ = fault.description;
    applied.id = kill_unscripted(spec, node);
    applied.undo = [this, node] {
      const ServerNode* const server = cluster_.server_at(node);
      if (server != nullptr ? server->wanted : cluster_.ensemble_at(node)->wanted) start_again(cluster_, node);
    };
  }
  if (applied.undo) cluster_.target.after(fault.lasts, applied.undo);
  model_.quiet.fault(fault.kind, cluster_.now(), fault.lasts);
  cluster_.timeline.add_fault(cluster_.now(), fault.name, fault.description, fault.lasts, applied.id).targets = {
      cluster_.node_names[node]};
  cluster_.record.faults.push_back({.kind = fault.kind,
                                    .name = fault.name,
                                    .begin = cluster_.now(),
                                    .end = cluster_.now() + fault.lasts,
                                    .nodes = {node},
                                    .first_id = applied.id,
                                    .last_id = applied.id,
                                    .is_by_load = fault.is_by_load});
}

void FaultScheduler::record_late_name(NodeIndex node, Duration lasts, std::string description) {
  const std::string name = "new-address";
  const FaultId id = cluster_.record_effective_fault("late-name", cluster_.node_names[node]);
  // Without a duration, it would count as a fault that lasts until the heal.
  model_.quiet.fault(FaultKind::dns, cluster_.now(), std::max(lasts, Duration{1}));
  cluster_.timeline.add_fault(cluster_.now(), name, std::move(description), lasts, id).targets = {cluster_.node_names[node]};
  cluster_.record.faults.push_back({.kind = FaultKind::dns,
                                    .name = name,
                                    .begin = cluster_.now(),
                                    .end = cluster_.now() + lasts,
                                    .nodes = {node},
                                    .first_id = id,
                                    .last_id = id});
}

}  // namespace squall::scenarios
