#include "harness/targets/sim/observers/invariant_scope.h"

#include <algorithm>
#include <functional>

#include "harness/engine/context.h"
#include "harness/features/transactions/history/transaction_checks.h"
#include "harness/runner/node_checks.h"
#include "harness/targets/node_inspector.h"

namespace squall::scenarios {

std::optional<CompactionTimes> compaction_times(const Plan& plan, std::string_view topic) {
  const auto changes_times = [](const FaultSpec& fault) {
    return std::ranges::any_of(fault.step.config, [](const auto& setting) {
      return setting.first.contains("compaction.lag") || setting.first.contains("delete.retention");
    });
  };
  const bool is_known = topic.starts_with("__") || std::ranges::count(plan.topics, topic, &TopicPlan::name) > 0;
  if (!is_known || (!topic.starts_with("__") && plan.is_outside_topic(topic)) ||
      std::ranges::any_of(plan.faults, changes_times))
    return std::nullopt;
  const auto setting = [&](const std::string& key, std::int64_t otherwise) {
    return parse_quantity(plan.topic_value(topic, key, "log.cleaner." + key).value_or(""), Unit::count).value_or(otherwise);
  };
  return CompactionTimes{.min_lag_ms = setting("min.compaction.lag.ms", 0),
                         .delete_retention_ms = setting("delete.retention.ms", 86'400'000)};
}

bool steps_clocks(const Plan& plan) {
  return plan.clock_skew != Duration{} || std::ranges::any_of(plan.faults, [](const FaultSpec& one) {
           return one.kind == FaultKind::clock_jump || one.kind == FaultKind::clock_drift;
         });
}

void start_invariant_checks(RunContext& run) {
  const NodeChecks& checks = run.checks.nodes();
  checks.invariants.set_clock([&run] { return run.now(); });
  const auto suspended = [&run, &checks] { return run.checks.metadata().destroyed() || checks.trees->destroyed(); };
  const auto is_overdue = [&run](Instant start, Duration delay) {
    return run.now() - start > delay + 2 * run.quiet.allowances().response + std::chrono::seconds{1} && run.quiet.covers(start);
  };
  const auto changes_retention = [](const FaultSpec& fault) {
    return std::ranges::any_of(fault.step.config, [](const auto& setting) {
      return setting.first.contains("retention") || setting.first.contains("cleanup.policy");
    });
  };
  const auto deletable_below = [&run, changes_retention](std::string_view topic, std::int32_t partition) {
    const PartitionHistory* const history = run.checks.history().find(topic, partition);
    if (!topic.starts_with("__") && run.plan.is_outside_topic(topic)) return std::optional<Offset>{};
    const bool is_known = history != nullptr && std::ranges::none_of(run.plan.faults, changes_retention);
    return is_known ? std::optional{Offset{history->deletable_below()}} : std::nullopt;
  };
  const auto replica_damage = [&run](NodeId server, std::string_view log) {
    return ReplicaDamage{.faults = run.atlas.faults_on(server, log), .is_unrepaired = run.atlas.is_unrepaired(server, log)};
  };
  run.inspector->check_invariants(
      checks.invariants,
      {.suspended = suspended,
       .disk_corrupted = [&run] { return !run.atlas.damaged_servers().empty(); },
       .replica_damage = replica_damage,
       .has_unlocated_damage = [&run](NodeId id) { return run.atlas.unlocated_damage().contains(id); },
       .lost_track = [&run] { run.atlas.invariants_lost_track(); },
       .may_lose_metadata = [&run] { return run.atlas.may_lose_metadata(); },
       .has_undetectable_metadata_damage = [&run](NodeId id) { return run.atlas.has_undetectable_metadata_damage(id); },
       .metadata_repaired = [&run](NodeId id) { run.atlas.metadata_repaired(id); },
       .wipes = [&run](NodeId server) { return run.atlas.wipes(server); },
       .is_overdue = is_overdue,
       .deletable_below = deletable_below,
       .compaction_times = [&run](std::string_view topic) { return compaction_times(run.plan, topic); },
       .marker_arrived_late = std::bind_front(&TransactionChecks::marker_arrived_late, &run.checks.transactions()),
       // A control command may add a clock fault at any time.
       .steps_clocks = steps_clocks(run.plan) || run.plan.outside_clients,
       .migrates = run.plan.migration.has_value()});
}

}  // namespace squall::scenarios
