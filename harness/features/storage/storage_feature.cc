#include "harness/features/storage/storage_feature.h"

#include <algorithm>
#include <functional>

#include "harness/engine/cluster_run.h"
#include "harness/features/replication/nodes/replication_invariants.h"
#include "harness/features/transactions/history/transaction_checks.h"
#include "harness/model/invariant_scope.h"
#include "harness/targets/node_inspector.h"

namespace squall::scenarios {
namespace {

void start_invariant_checks(ClusterRun& run, TransactionChecks& transactions) {
  const auto suspended = [&run] { return run.model.atlas.metadata_destroyed() || run.model.atlas.are_znodes_lost(); };
  const auto is_overdue = [&run](Instant start, Duration delay) {
    return run.cluster.now() - start > delay + 2 * run.model.quiet.allowances().response + std::chrono::seconds{1} &&
           run.model.quiet.covers(start);
  };
  const auto changes_retention = [](const FaultSpec& fault) {
    return std::ranges::any_of(fault.step.config, [](const auto& setting) {
      return setting.first.contains("retention") || setting.first.contains("cleanup.policy");
    });
  };
  const auto deletable_below = [&run, changes_retention](std::string_view topic, std::int32_t partition) {
    const PartitionHistory* const history = run.model.history.find(topic, partition);
    if (!topic.starts_with("__") && run.cluster.plan.is_outside_topic(topic)) return std::optional<Offset>{};
    const bool is_known = history != nullptr && std::ranges::none_of(run.cluster.plan.faults, changes_retention);
    return is_known ? std::optional{Offset{history->deletable_below()}} : std::nullopt;
  };
  const auto replica_damage = [&run](NodeId server, std::string_view log) {
    return ReplicaDamage{.faults = run.model.atlas.faults_on(server, log),
                         .is_unrepaired = run.model.atlas.is_unrepaired(server, log)};
  };
  run.cluster.inspector->check_invariants(
      run.checks,
      {.suspended = suspended,
       .disk_corrupted = [&run] { return !run.model.atlas.damaged_servers().empty(); },
       .replica_damage = replica_damage,
       .has_unlocated_damage = [&run](NodeId id) { return run.model.atlas.unlocated_damage().contains(id); },
       .lost_track = [&run] { run.model.atlas.invariants_lost_track(); },
       .may_lose_metadata = [&run] { return run.model.atlas.may_lose_metadata(); },
       .has_undetectable_metadata_damage = [&run](NodeId id) { return run.model.atlas.has_undetectable_metadata_damage(id); },
       .metadata_repaired = [&run](NodeId id) { run.model.atlas.metadata_repaired(id); },
       .wipes = [&run](NodeId server) { return run.model.atlas.wipes(server); },
       .is_overdue = is_overdue,
       .deletable_below = deletable_below,
       .compaction_times = [&run](std::string_view topic) { return compaction_times(run.cluster.plan, topic); },
       .marker_arrived_late = std::bind_front(&TransactionChecks::marker_arrived_late, &transactions),
       // A control command may add a clock fault at any time.
       .steps_clocks = steps_clocks(run.cluster.plan) || run.cluster.plan.outside_clients,
       .migrates = run.cluster.plan.migration.has_value()});
}

// A corrupt batch that the log still serves, although a peer has an intact copy.
std::optional<std::string> unrepaired_batch(ClusterRun& run) {
  for (const auto& [id, damage] : run.model.atlas.repairable_corruption()) {
    const auto server = std::ranges::find(run.cluster.servers, id, [](const ServerNode& one) { return one.plan->id; });
    const ServerInspector* process = run.cluster.inspect(*server);
    if (process == nullptr) continue;
    for (const ReplicaStatus& replica : process->replicas()) {
      if (!replica.path.ends_with("/" + damage.log) || damage.batch_end <= replica.local_start) continue;
      run.model.atlas.log_starts_at(id, damage.log, replica.local_start);
      if (run.model.atlas.beyond_repair().contains(damage.log)) continue;
      return fmt::format("{} has not repaired its corrupt batch of {} that ends at offset {}", server->name, damage.log,
                         damage.batch_end);
    }
  }
  return std::nullopt;
}

void await_repairs(ClusterRun& run) {
  const auto interval = run.model.atlas.scrub_interval();
  if (!run.stopped() && interval && run.model.atlas.may_have_corruption_in_removed_file()) {
    run.driver.run_until("scrubbing", run.cluster.now() + 2 * *interval,
                         [&] { return !run.model.atlas.may_have_corruption_in_removed_file(); });
  }
  if (run.stopped() || !interval || !unrepaired_batch(run)) return;
  const Instant limit = run.cluster.now() + run.cluster.scenario.run.heal + 2 * *interval;
  run.driver.run_until("scrubbing", limit, [&] { return !unrepaired_batch(run); });
  if (run.stopped()) return;
  if (const auto left = unrepaired_batch(run)) Check{run.checks, recovers_check}.fail("not_repaired", {}, *left);
}

}  // namespace

StorageFeature::StorageFeature(ClusterRun& run, TransactionChecks& transactions) {
  if (run.cluster.inspector == nullptr) return;
  start_invariant_checks(run, transactions);
  run.hooks.on(RunStage::repair, [&run] { await_repairs(run); });
}

}  // namespace squall::scenarios
