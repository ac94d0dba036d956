#include "harness/runner/runner.h"

#include <memory>
#include <string>

#include "harness/engine/capabilities.h"
#include "harness/engine/phases.h"
#include "harness/features/link/link_run.h"
#include "harness/runner/gates.h"
#include "harness/runner/run_result.h"
#include "harness/targets/node_inspector.h"
#include "harness/verdict/impact/explain.h"
#include "harness/verdict/impact/meter.h"

namespace squall::scenarios {
namespace {

void set_verdict(const ActiveRun& run, RunResult& result) {
  if (!result.findings.empty()) {
    result.verdict = Verdict::failed;
    return;
  }
  if (run.driver.interrupted()) {
    result.verdict = Verdict::interrupted;
    return;
  }
  result.gates = gates_closed_by(result, run.context.scenario.expect, run.context.plan);
  result.gates.insert(result.gates.end(), run.unmet_requirements.begin(), run.unmet_requirements.end());
  if (!result.gates.empty()) result.verdict = Verdict::did_nothing;
}

RunResult result_of(ActiveRun& run, const ScaleHooks& scale) {
  RunResult result = collect_result(run.context, run.scenario_faults);
  result.broke_on_event = run.broke_on_event;
  result.groups = run.groups.measures();
  if (run.link) result.impact.link = run.link->impact();
  if (run.gauges) {
    result.series = run.gauges->series();
    result.without_leader = run.gauges->without_leader();
  }
  if (scale.to_real_units) {
    scale.to_real_units(result);
    result.explanations =
        explain(result.impact, result.findings, run.context.impact->journal(), result.timeline, result.faults);
  }
  set_verdict(run, result);
  if (result.verdict == Verdict::held) return result;
  if (const NodeInspector* inspector = run.context.target.inspector()) result.last_messages = inspector->recent_messages();
  if (!run.options.ends_process) result.states = node_states(run.context);
  return result;
}

RunResult result_after_assert(ActiveRun& run, const ScaleHooks& scale, const std::string& what) {
  run.context.inspector = nullptr;  // a server may be in the middle of an update
  run.context.checks.report({"nothing_asserts", what, run.context.now()});
  return result_of(run, scale);
}

std::expected<RunResult, LanguageError> run_phases(ActiveRun& run, const ScaleHooks& scale) {
  RunContext& context = run.context;
  if (auto missing = find_missing_capability(context.scenario, context.plan, context.target))
    return std::unexpected(std::move(*missing));
  const auto start_timing = [&] {
    if (scale.set_timed) scale.set_timed(true);
  };
  if (auto up = set_up(run, start_timing); !up) return std::unexpected(up.error());
  if (!run.stopped()) run_under_faults(run);
  if (!run.stopped() && context.plan.core_first) recover_core(run);
  if (!run.stopped()) recover_cluster(run);
  if (!run.stopped()) end_workloads(run);
  if (!run.stopped() && run.link) await_link_backlog(run);
  if (scale.set_timed) scale.set_timed(false);
  if (!run.stopped()) run.tables.finish(run.driver);
  if (!run.stopped()) settle_tiers(run);
  if (!run.stopped()) final_read(run);
  if (!run.stopped() && run.link) finish_link(run);
  if (!run.stopped() && run.options.after_final_read) run.options.after_final_read();
  if (!run.stopped() && context.plan.dynamic_voters) settle_voters(run);
  if (!run.stopped()) compare_nodes(run);
  if (!run.stopped()) stop_cluster(run);
  if (!run.stopped()) context.checks.finish(context.now());
  return result_of(run, scale);
}

}  // namespace

std::string_view to_string(Verdict verdict) {
  switch (verdict) {
    case Verdict::held: return "held";
    case Verdict::failed: return "failed";
    case Verdict::did_nothing: return "did-nothing";
    case Verdict::interrupted: return "interrupted";
  }
  return "";
}

std::expected<RunResult, LanguageError> run_on_target(const Scenario& scenario, Target& target, const RunnerOptions& options,
                                                      const ScaleHooks& scale) {
  auto run = std::make_unique<ActiveRun>(scenario, target, options);
  if (options.on_assert)
    options.on_assert(
        [active = run.get(), &scale](const std::string& what) { return result_after_assert(*active, scale, what); });
  auto result = run_phases(*run, scale);
  if (options.ends_process) (void)run.release();  // of a million partitions it would take a while
  return result;
}

}  // namespace squall::scenarios
