// The liveness phases of a run: after the heal, the cluster must recover.
#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <memory>

#include "broker/config/config.h"
#include "harness/engine/phases.h"
#include "harness/engine/workloads.h"
#include "harness/features/link/link_run.h"
#include "harness/features/replication/liveness_core.h"
#include "harness/features/replication/rebuild_meter.h"
#include "harness/runner/node_checks.h"
#include "harness/targets/node_inspector.h"

namespace squall::scenarios {
namespace {

constexpr Duration migration_limit = std::chrono::seconds{120};

void heal_and_finish_steps(ActiveRun& run) {
  run.faults.heal();
  if (RebuildMeter* const rebuilds = run.gauges->rebuilds()) rebuilds->watch_closely();
  // A promotion has stopped the clients, and ends only when the mirrors have everything.
  if (run.link && run.link->state().outage_began) await_link_backlog(run);
  OperatorSteps& steps = run.faults.steps();
  run.driver.run_until("operator steps", run.context.now() + steps.time_limit(),
                       [&] { return steps.idle() || steps.are_suspended(); });
  if (!run.stopped()) suspend_steps_behind_rebuilds(run);
  if (!run.stopped()) std::ranges::move(steps.conclude(), std::back_inserter(run.unmet_requirements));
}

void finish_migration(ActiveRun& run) {
  RunContext& context = run.context;
  const auto& bound = context.scenario.expect.migrated_after_heal;
  const Instant limit = context.now() + (bound ? Duration{bound->least()} : migration_limit);
  MigrationEnds& check = *context.checks.nodes().migration;
  if (run.driver.run_until("migrating", limit, [&] { return run.migration->ended(); })) return check.ended();
  if (!run.stopped()) check.out_of_time(run.migration->step(), context.now());
}

void write_to_ensemble(ActiveRun& run, std::string_view phase) {
  RunContext& context = run.context;
  if (context.ensemble.empty()) return;
  run.driver.run_control_task(phase, context.scenario.run.heal, [&context](runtime::World& world, Instant deadline) {
    probe_ensemble(context, world, deadline);
  });
}

// The time after which a controller without followers has stepped down.
Duration step_down_time(const RunContext& context) {
  Duration election{};
  for (const ServerNode& server : context.servers) {
    election = std::max(election, server.config->milliseconds("controller.quorum.fetch.timeout.ms") +
                                      server.config->milliseconds("controller.quorum.election.timeout.ms"));
  }
  return 2 * election;
}

void write_to_partitions(ActiveRun& run) {
  RunContext& context = run.context;
  // These faults may destroy the only copy of the metadata log.
  const bool topics_at_risk = std::ranges::any_of(context.plan.faults, [](const FaultSpec& fault) {
    return fault.kind == FaultKind::wipe || fault.kind == FaultKind::bit_rot || fault.kind == FaultKind::phantom_write ||
           fault.kind == FaultKind::misdirected_write || fault.kind == FaultKind::lose_file;
  });
  const auto task = [&context, topics_at_risk](runtime::World& world, Instant deadline) {
    std::string why;
    // Re-create lost topics, as an operator would.
    if (topics_at_risk && !create_declared_topics(context, world, deadline, why)) return;
    std::vector<PartitionId> partitions = context.partitions;
    const std::size_t lost = context.atlas.lost_partitions().size();
    std::erase_if(partitions, [&](PartitionId id) { return context.atlas.lost_partitions().contains(id); });
    probe_partitions(context, world, partitions, deadline, [&context, lost](const PartitionHistory& partition, bool worked) {
      // A partition that was lost meanwhile may have used up the time.
      if (!worked && context.atlas.lost_partitions().size() > lost) return;
      StaysAvailable& availability = context.checks.availability();
      worked ? availability.works(partition, context.now()) : availability.never_worked(partition, context.now());
    });
  };
  run.driver.run_control_task("after the heal", context.scenario.run.heal, task);
  if (!run.stopped()) context.timeline.add(context.now(), EntryKind::phase, "every partition is writable and readable");
}

// A corrupt batch that the log still serves, although a peer has an intact copy.
std::optional<std::string> unrepaired_batch(RunContext& context) {
  for (const auto& [id, damage] : context.atlas.repairable_corruption()) {
    const auto server = std::ranges::find(context.servers, id, [](const ServerNode& one) { return one.plan->id; });
    const ServerInspector* process = context.inspect(*server);
    if (process == nullptr) continue;
    for (const ReplicaStatus& replica : process->replicas()) {
      if (!replica.path.ends_with("/" + damage.log) || damage.batch_end <= replica.local_start) continue;
      context.atlas.log_starts_at(id, damage.log, replica.local_start);
      if (context.atlas.beyond_repair().contains(damage.log)) continue;
      return fmt::format("{} has not repaired its corrupt batch of {} that ends at offset {}", server->name, damage.log,
                         damage.batch_end);
    }
  }
  return std::nullopt;
}

void await_repairs(ActiveRun& run) {
  RunContext& context = run.context;
  const auto interval = context.atlas.scrub_interval();
  if (!run.stopped() && interval && context.atlas.may_have_corruption_in_removed_file()) {
    run.driver.run_until("scrubbing", context.now() + 2 * *interval,
                         [&] { return !context.atlas.may_have_corruption_in_removed_file(); });
  }
  if (run.stopped() || !interval || !unrepaired_batch(context)) return;
  const Instant limit = context.now() + context.scenario.run.heal + 2 * *interval;
  run.driver.run_until("scrubbing", limit, [&] { return !unrepaired_batch(context); });
  if (run.stopped()) return;
  if (const auto left = unrepaired_batch(context)) context.checks.report({"recovers", *left, context.now()});
}

void await_stable_groups(ActiveRun& run) {
  GroupWatch& groups = run.groups;
  int restarts = 0;
  do {
    restarts = groups.deadline_restarts();
    run.driver.run_until("groups stabilise", groups.settle_by(), [&] { return groups.settled(); });
  } while (groups.deadline_restarts() != restarts);
  if (!run.stopped()) groups.judge_rest();
}

// A bound cannot pass on a time that is still running. Reassignments of an admin workload may keep starting new ones, so this
// waits only for those that have begun.
void decide_time_bounds(ActiveRun& run) {
  const ImpactBounds& bounds = run.context.scenario.expect.impact;
  Duration longest{};
  for (const auto& bound :
       {bounds.under_replicated_max, bounds.below_min_isr_max, bounds.leader_imbalance_max, bounds.rebuild_max}) {
    if (bound) longest = std::max(longest, Duration{bound->least()});
  }
  const Instant limit = run.context.now() + std::min<Duration>(longest, std::chrono::years{1}) + RunDriver::step;
  run.driver.run_until("deciding the bounds", limit, [&] { return !run.gauges->has_undecided_bound(); });
}

}  // namespace

void recover_core(ActiveRun& run) {
  constexpr std::string_view phase = "one server isolated";
  RunContext& context = run.context;
  heal_and_finish_steps(run);
  if (run.stopped()) return;
  run.scenario_faults = context.target.fault_statistics().injected();
  std::optional<LivenessCore> core = LivenessCore::cut_out(context);
  if (!core) return;
  write_to_ensemble(run, phase);
  if (run.stopped() || !context.plan.has_brokers()) return;
  const Instant limit = context.now() + context.scenario.run.heal;
  while (const auto lacking = core->lacks()) {
    if (context.now() >= limit) core->fail(*lacking);
    run.driver.run_until(phase, context.now() + RunDriver::step, nullptr);
    if (run.stopped()) return;
  }
  // A partition that has left the core uses up the time of those after it, so they are probed again.
  const auto pending = std::make_shared<std::vector<PartitionId>>(core->writable());
  const auto task = [&context, core, pending](runtime::World& world, Instant deadline) {
    std::vector<const PartitionHistory*> failed;
    probe_partitions(context, world, *pending, deadline, [&](const PartitionHistory& partition, bool worked) {
      if (!worked) failed.push_back(&partition);
    });
    pending->clear();
    const auto moved = std::erase_if(failed, [&](const PartitionHistory* one) { return core->has_left_core(*one); });
    for (const PartitionHistory* partition : failed) {
      if (moved == 0) core->fail(fmt::format("{}/{} is not writable", partition->topic(), partition->partition()));
      if (moved > 0) pending->push_back(context.checks.history().partition_id(partition->topic(), partition->partition()));
    }
  };
  do {
    if (!run.driver.run_control_task(phase, context.scenario.run.heal, task) && !run.stopped()) core->fail("a write hangs");
  } while (!pending->empty() && !run.stopped());
}

void recover_cluster(ActiveRun& run) {
  RunContext& context = run.context;
  context.timeline.add(context.now(), EntryKind::phase, "all faults are healed");
  heal_and_finish_steps(run);
  if (run.migration) finish_migration(run);
  await_min_isr(run);
  if (run.stopped()) return;
  context.healed = true;
  if (run.cluster) {
    run.cluster->healed();
    set_rebuild_policy(run);
  }
  if (context.plan.has_brokers()) context.checks.linearizable().judge_refusals(context.now() + step_down_time(context));
  run.groups.healed();
  context.checks.availability().healed(context.now());
  write_to_ensemble(run, "after the heal");
  if (run.stopped() || !context.plan.has_brokers()) return;
  write_to_partitions(run);
  for (Instant limit{}; run.cluster && limit != run.cluster->recover_by();) {
    limit = run.cluster->recover_by();
    run.driver.run_until("recovering", limit + RunDriver::step, [&] { return run.cluster->recovered(); });
  }
  const Instant repairs_from = context.now();
  await_repairs(run);
  run.groups.waited_for_repairs(context.now() - repairs_from);
  if (!run.stopped() && run.groups.has_groups() && context.atlas.lost_partitions().empty()) await_stable_groups(run);
  decide_time_bounds(run);
  run.gauges->finish();
}

}  // namespace squall::scenarios
