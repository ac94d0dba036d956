#include "sim/features/applications/programs/application_faults.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <utility>

#include "core/base/plural.h"
#include "sim/engine/operator/running_step.h"
#include "sim/targets/thread_faults.h"

namespace squall::scenarios {
namespace {

// A replica that is not ready in time does not block the step. The check after the heal reports it.
void await_replica_start(RunningStep& step, const ApplicationReplica& replica, bool needs_readiness) {
  const Instant limit = step.cluster.now() + replica.spec().ready.timeout;
  step.wait_until("the start of " + replica.name(), [&] {
    return !replica.is_active() || (needs_readiness ? replica.is_ready() : replica.is_running()) || step.cluster.now() >= limit;
  });
}

std::vector<std::string> active_replica_names(const Deployment& deployment) {
  std::vector<std::string> names;
  for (const ApplicationReplica& replica : deployment.replicas()) {
    if (replica.is_active()) names.push_back(replica.name());
  }
  return names;
}

void deploy_application(RunningStep& step, Deployment& deployment, Random& random) {
  const StepSpec& change = step.spec.step;
  const bool needs_readiness = step.spec.value("wait").draw_word(random) == "ready";
  if (deployment.is_active()) step.begin("rolling deploy of " + deployment.spec().name, active_replica_names(deployment));
  for (ApplicationReplica& replica : deployment.replicas()) {
    replica.reconfigure(change.command, change.env);
    if (!replica.is_active()) continue;
    replica.hold(ApplicationReplica::Holder::step);
    replica.restart();
    step.wait_until("the exit of " + replica.name(), [&] { return !replica.is_running(); });
    step.sleep(step.spec.value("for").draw_duration(random));
    replica.release(ApplicationReplica::Holder::step);
    await_replica_start(step, replica, needs_readiness);
    step.sleep(step.spec.value("pause").draw_duration(random));
  }
}

void scale_application(RunningStep& step, Deployment& deployment, Random& random) {
  const auto count = std::clamp<std::int64_t>(step.spec.value("replicas").draw(random), 0, std::ssize(deployment.replicas()));
  if (count == deployment.wanted_replicas() || step.cluster.faults_ended) return;
  step.begin(
      fmt::format("scale {} from {} to {}", deployment.spec().name, deployment.wanted_replicas(), counted(count, "replica")),
      {deployment.replicas().front().name()});
  deployment.scale_to(count);
  for (const ApplicationReplica& replica : deployment.replicas()) {
    step.wait_until("the exit of " + replica.name(), [&] { return !replica.is_stopping(); });
    await_replica_start(step, replica, true);
  }
}

// An upper bound for one step.
Duration application_step_time(const FaultSpec& fault, const Deployments& deployments) {
  const auto longest = [&](std::string_view parameter) {
    if (fault.kind != FaultKind::deploy) return Duration{};
    return std::min<Duration>(Duration{fault.value(parameter).greatest()}, std::chrono::hours{24});
  };
  Duration most{};
  for (const Deployment& one : deployments) {
    const Duration each = one.spec().stop_timeout + one.spec().ready.timeout + longest("for") + longest("pause");
    most = std::max<Duration>(most, each * std::ssize(one.replicas()));
  }
  return most;
}

}  // namespace

ApplicationFaults::ApplicationFaults(Cluster& cluster, FaultScheduler& scheduler, Deployments& deployments,
                                     supervisor::TimeMode mode)
    : cluster_{cluster}, deployments_{deployments}, mode_{mode} {
  cluster.select_outside = std::bind_front(&ApplicationFaults::select, this);
  Duration step_time{};
  for (const FaultSpec& fault : cluster.plan.faults) {
    if (!is_application_step(fault.kind)) continue;
    scheduler.steps().add_procedure(fault.kind,
                                    [this](RunningStep& step, auto, Random& random) { return run_step(step, random); });
    step_time = std::max(step_time, application_step_time(fault, deployments));
  }
  scheduler.steps().extend_time_limit(step_time);
  scheduler.launch(*this);
}

ApplicationReplica* ApplicationFaults::replica_at(NodeIndex node) const {
  for (Deployment& deployment : deployments_) {
    for (ApplicationReplica& replica : deployment.replicas()) {
      if (replica.slot().node == node) return &replica;
    }
  }
  return nullptr;
}

// "All" includes the replicas that a step may start later, so that a fault on their links is then in place.
void ApplicationFaults::select(const Selector& selector, Random& random, std::vector<std::size_t>& nodes) const {
  using enum Selector::Kind;
  if (!selector.is_application()) return;
  const bool is_named = selector.kind == application || selector.kind == applications;
  const bool is_random = selector.kind == any_application || (selector.kind == application && selector.number == 0);
  for (const Deployment& deployment : deployments_) {
    if (is_named ? deployment.spec().name != selector.topic : !deployment.is_default_target()) continue;
    for (const ApplicationReplica& replica : deployment.replicas()) {
      const auto number = static_cast<std::int64_t>(replica.slot().replica) + 1;
      const bool is_present = deployment.is_launched() ? replica.is_running() : number <= deployment.spec().replicas.least();
      if (is_random ? is_present : selector.number == 0 || selector.number == number) nodes.push_back(replica.slot().node);
    }
  }
  if (is_random && nodes.size() > 1) nodes = {nodes[random.below(nodes.size())]};
}

std::optional<AppliedFault> ApplicationFaults::inject(const FaultSpec& spec, NodeIndex node, Random& random) {
  ApplicationReplica& replica = *replica_at(node);
  if (!replica.is_active() && deployments_[replica.slot().application].is_launched()) return std::nullopt;
  switch (spec.kind) {
    case FaultKind::crash:
    case FaultKind::kill_client:
    case FaultKind::restart:
    case FaultKind::wipe: return take_down(spec, replica, random);
    case FaultKind::pause:
    case FaultKind::zombie_producer: return pause(spec, replica, random);
    case FaultKind::clock_jump: return jump_clock(spec, replica, random);
    case FaultKind::fiber_delay:
    case FaultKind::slow_cpu: return delay_threads(spec, replica, random);
    default: return std::nullopt;
  }
}

AppliedFault ApplicationFaults::take_down(const FaultSpec& spec, ApplicationReplica& replica, Random& random) {
  const Duration lasts = spec.value("for").draw_duration(random);
  const bool was_running = replica.is_running();
  const FaultId id = cluster_.target.record_fault(fault_info(spec.kind).name, replica.name());
  if (was_running || spec.kind == FaultKind::wipe) cluster_.target.fault_statistics().hit(id, cluster_.now());
  replica.hold(ApplicationReplica::Holder::fault);
  spec.kind == FaultKind::restart ? replica.restart() : replica.kill();
  std::string effect = fmt::format("killed, down for {}", show(lasts));
  if (spec.kind == FaultKind::restart)
    effect = fmt::format("gets {}, and is restarted after {}", replica.spec().stop_signal, show(lasts));
  if (replica.is_finished()) effect = "killed, and not restarted";
  if (!was_running) effect = fmt::format("is down already, and stays down for {}", show(lasts));
  if (spec.kind == FaultKind::wipe) {
    replica.wipe();
    effect += ", with its scratch folder emptied";
  }
  return {.lasts = lasts, .id = id, .description = fmt::format("{} {}", replica.name(), effect), .undo = [&replica] {
            replica.release(ApplicationReplica::Holder::fault);
          }};
}

// The node pauses too, so that a request that has not left yet arrives after the pause.
std::optional<AppliedFault> ApplicationFaults::pause(const FaultSpec& spec, ApplicationReplica& replica, Random& random) {
  std::optional<AppliedFault> fault = cluster_.target.fault_injector()->inject_on_node(spec, replica.slot().node, random);
  if (!fault) return fault;
  if (replica.is_running()) cluster_.target.fault_statistics().hit(fault->id, cluster_.now());
  replica.pause();
  fault->undo = [&replica, resume_node = std::move(fault->undo)] {
    resume_node();
    replica.resume();
  };
  return fault;
}

AppliedFault ApplicationFaults::jump_clock(const FaultSpec& spec, ApplicationReplica& replica, Random& random) {
  const Duration by = spec.value("by").draw_duration(random);
  const FaultId id = cluster_.target.record_fault("clock_jump", replica.name());
  if (mode_ == supervisor::TimeMode::real_time) {
    return AppliedFault{.id = id, .description = fmt::format("the clock of {} cannot jump in real time", replica.name())};
  }
  cluster_.target.fault_statistics().hit(id, cluster_.now());
  replica.jump_clock(by);
  return AppliedFault{.id = id, .description = fmt::format("the clock of {} jumps by {}", replica.name(), show(by))};
}

AppliedFault ApplicationFaults::delay_threads(const FaultSpec& spec, ApplicationReplica& replica, Random& random) {
  const FaultId id = cluster_.target.record_fault(fault_info(spec.kind).name, replica.name());
  if (mode_ == supervisor::TimeMode::real_time)
    return AppliedFault{.id = id,
                        .description = fmt::format("the threads of {} cannot be delayed in real time", replica.name())};
  return inject_thread_fault(spec, random, replica.name(), id, replica.thread_faults(),
                             [this, id, &replica](const supervisor::DelayedThread& one) {
                               cluster_.target.fault_statistics().hit(id, cluster_.now());
                               replica.note_delay(one);
                             });
}

StepResult ApplicationFaults::run_step(RunningStep& step, Random& random) {
  const std::string& name = step.spec.step.application;
  std::vector<Deployment*> candidates;
  for (Deployment& one : deployments_) {
    if (name.empty() ? one.is_default_target() : one.spec().name == name) candidates.push_back(&one);
  }
  if (candidates.empty()) return {};
  Deployment& deployment = *candidates[random.below(candidates.size())];
  (step.spec.kind == FaultKind::deploy ? deploy_application : scale_application)(step, deployment, random);
  return {};
}

void ApplicationFaults::heal() {
  for (Deployment& deployment : deployments_) {
    for (ApplicationReplica& replica : deployment.replicas()) {
      replica.thread_faults().clear();
      replica.heal();
    }
    if (deployment.wanted_replicas() == 0) deployment.scale_to(deployment.spec().replicas.least());
  }
}

}  // namespace squall::scenarios
