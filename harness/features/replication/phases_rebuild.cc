// The waits after the heal that a rebuild can outlast. A rebuild that copies as fast as its throttle or its hardware allows is
// no violation. One that stalls or crawls is.
#include <fmt/format.h>

#include <algorithm>

#include "base/plural.h"
#include "harness/engine/phases.h"
#include "harness/features/replication/rebuild_meter.h"
#include "harness/runner/node_checks.h"
#include "harness/verdict/impact/meter.h"

namespace squall::scenarios {
namespace {

// The further windows in which replicas that share a limit may get their first turn.
constexpr int rebuild_windows_max = 4;

bool all_advance_and_converge(const LimitedRebuilds& limited) {
  return !limited.partitions.empty() && limited.covers_all && limited.are_advancing && limited.are_converging;
}

std::string unfinished_rebuild_text(const RebuildMeter& meter) {
  if (!meter.has_unfinished()) return "";
  const ClusterImpact cluster{.replication = {}, .rebuilds = meter.rebuilds(), .resources = {}};
  return fmt::format("; {} ({})", progress_text(*cluster.worst_rebuild()), pace_text(*cluster.worst_rebuild()));
}

void waive_full_isr(RunContext& context, const LimitedRebuilds& limited) {
  context.checks.nodes().recovers->exempt(limited.partitions);
  std::string subject = counted(limited.partitions.size(), "partition");
  if (limited.replicas_waiting > 0)
    subject += fmt::format(" ({} still waiting for a turn)", counted(limited.replicas_waiting, "replica"));
  context.impact->add_waiver(
      {{"recovers"}, std::move(subject), "a rebuild is advancing at the limit of its throttle or hardware"});
  context.timeline.add(context.now(), EntryKind::phase, "the run does not wait for the rest of the rebuild");
}

}  // namespace

void note_rebuilds_behind_faults(ActiveRun& run) {
  RunContext& context = run.context;
  const RebuildMeter* const meter = run.gauges->rebuilds();
  if (meter == nullptr || context.quiet.limited_until() < context.now()) return;
  const ImpactBounds& bounds = context.scenario.expect.impact;
  for (const Rebuild& rebuild : meter->rebuilds()) {
    if (rebuild.is_finished()) continue;
    context.impact->add_note(fmt::format(
        "the heal lifted a fault's limit during a rebuild, which may shorten it. At the heal: {}", progress_text(rebuild)));
    const auto require = [&](std::string_view key, const std::optional<Value>& bound) {
      if (!bound || (rebuild.expected_end && *rebuild.expected_end - rebuild.begin <= Duration{bound->least()})) return;
      run.unmet_requirements.push_back(fmt::format(
          "{} was not tested, because the heal lifted a fault's limit during the rebuild of broker-{}; raise run.duration", key,
          rebuild.broker));
    };
    require("rebuild_max", bounds.rebuild_max);
    require("under_replicated_max", bounds.under_replicated_max);
    if (run.gauges->partitions_below_min_isr() > 0) require("below_min_isr_max", bounds.below_min_isr_max);
  }
}

void suspend_steps_behind_rebuilds(ActiveRun& run) {
  RebuildMeter* const meter = run.gauges->rebuilds();
  OperatorSteps& steps = run.faults.steps();
  const auto is_starting = [](const ServerNode& one) { return !one.absent && !one.serving; };
  if (meter == nullptr || !steps.only_moves_data() || std::ranges::any_of(run.context.servers, is_starting)) return;
  if (!all_advance_and_converge(meter->limited())) return;
  for (const std::string& name : steps.suspend()) {
    run.context.impact->add_waiver(
        {{"steps_finish"},
         fmt::format("step \"{}\"", name),
         "it waits for a rebuild that is advancing at its limit; raise run.duration to run the rest of it"});
  }
}

void await_min_isr(ActiveRun& run) {
  RebuildMeter* const meter = run.gauges->rebuilds();
  if (meter == nullptr || run.context.scenario.expect.available_after_heal) return;
  const auto is_writable = [&] { return run.gauges->partitions_below_min_isr() == 0; };
  for (int undecided = 0; !run.stopped() && !is_writable() && undecided <= 1;) {
    const LimitedRebuilds limited = meter->limited();
    if (limited.partitions.empty() || !limited.covers_all) return;
    if (!all_advance_and_converge(limited)) ++undecided;
    run.driver.run_until("rebuilding", run.context.now() + meter->window(), is_writable);
  }
}

void set_rebuild_policy(ActiveRun& run) {
  run.cluster->on_deadline([&run, windows = 0]() mutable -> ClusterWatch::Extension {
    RebuildMeter& meter = *run.gauges->rebuilds();
    const LimitedRebuilds limited = meter.limited();
    const bool is_explained = !run.context.scenario.expect.full_isr_after_heal &&
                              run.context.checks.nodes().recovers->waits_only_for(limited.partitions);
    if (is_explained && (!limited.are_advancing || limited.replicas_waiting > 0) && ++windows <= rebuild_windows_max) {
      run.groups.waited_for_repairs(meter.window());
      return {.time = meter.window()};
    }
    if (is_explained && limited.are_advancing) waive_full_isr(run.context, limited);
    return {.remark = unfinished_rebuild_text(meter)};
  });
}

}  // namespace squall::scenarios
