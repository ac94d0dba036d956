#include "harness/runner/run_result.h"

#include "base/reached.h"
#include "harness/engine/context.h"
#include "harness/engine/faults/struck.h"
#include "harness/runner/node_checks.h"
#include "harness/targets/node_inspector.h"
#include "harness/verdict/impact/explain.h"
#include "harness/verdict/impact/meter.h"
#include "runtime/events.h"

namespace squall::scenarios {

RunResult collect_result(RunContext& run, std::optional<std::size_t> own_faults) {
  RunResult result;
  const CheckSet& checks = run.checks;
  result.seed = run.seed;
  ExecutionRecord execution = run.target.execution_record();
  result.id = RunId{run.scenario.name, run.seed, run.scenario.digest, std::move(execution.branches)}.to_string();
  result.trace = std::move(execution.trace_hash);
  result.last_events = std::move(execution.last_events);
  result.virtual_time = run.now().time_since_epoch();
  result.events = execution.steps;
  result.crossings = execution.trace_records;
  result.findings = checks.findings();
  result.tally = checks.tally();
  if (run.inspector != nullptr) run.settle_clients();  // a run that stops early has blocked producers
  result.faults = run.target.fault_statistics().entries();
  if (own_faults) result.faults.resize(*own_faults);
  name_struck(result.faults, run.plan);
  result.faults_that_hit =
      static_cast<std::size_t>(std::ranges::count_if(result.faults, [](const FaultEntry& one) { return one.effects > 0; }));
  result.timeline = run.timeline.entries();
  result.traced = run.timeline.traced();
  for (const auto& [name, count] : run.timeline.counts()) {
    result.event_counts.emplace_back(std::string{runtime::to_string(name)}, count);
  }
  for (const ReachedPoint* point : reached_points()) result.reached.emplace_back(point->name(), point->times());
  result.nodes = run.node_names;
  const bool inspected = run.target.inspector() != nullptr;
  if (const TierInspector* tiers = inspected ? run.target.inspector()->tiers() : nullptr) result.tiers = tiers->measures();
  for (const Check* check : checks.checks()) {
    if (!result.tiers && check->name().starts_with("tiered_") && check->violations() == 0) continue;
    if (!inspected && checks.inspects_nodes(*check) && check->violations() == 0) continue;
    if (!run.plan.link && std::ranges::count(checks.nodes().link.all(), check) > 0) continue;
    result.checks.push_back(
        {std::string{check->name()}, std::string{check->property()}, check->compared(), check->violations()});
  }
  result.latencies = run.checks.availability().latencies();
  result.longest_failover = run.checks.availability().longest_failover();
  result.longest_gap = run.checks.availability().longest_gap();
  result.available_after_heal = run.checks.availability().available_after();
  result.impact = run.impact->finish();
  result.explanations = explain(result.impact, result.findings, run.impact->journal(), result.timeline, result.faults);
  if (!result.findings.empty()) result.journal = run.impact->journal().entries();
  return result;
}

}  // namespace squall::scenarios
