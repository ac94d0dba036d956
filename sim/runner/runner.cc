// Assembles a run from the engine and the features, and collects its result.
#include "sim/runner/runner.h"

#include <algorithm>
#include <deque>
#include <iterator>
#include <map>
#include <memory>
#include <string>

#include "core/base/reached.h"
#include "core/base/sort.h"
#include "sim/causes/wait_tracer.h"
#include "sim/engine/capabilities.h"
#include "sim/engine/engine_checks.h"
#include "sim/engine/faults/struck.h"
#include "sim/engine/phases.h"
#include "sim/features/groups/group_watch.h"
#include "sim/features/link/link_feature.h"
#include "sim/features/replication/gauges.h"
#include "sim/runner/abstract_state.h"
#include "sim/runner/cluster_episodes.h"
#include "sim/runner/features.h"
#include "sim/runner/gates.h"
#include "sim/runner/hosted_result.h"
#include "sim/runner/reached_state.h"
#include "sim/scenario/language/destination.h"
#include "sim/scenario/plan/freeze.h"
#include "sim/targets/node_inspector.h"
#include "sim/verdict/impact/meter.h"

namespace squall::scenarios {
namespace {

std::vector<UnfiredFault> unfired_faults_of(const Cluster& cluster) {
  std::map<std::string_view, bool> had_target;
  for (const TimelineEntry& entry : cluster.timeline.entries()) {
    if (entry.kind != EntryKind::fault) continue;
    bool& had = had_target[entry.fault_name];
    had = had || entry.code != EntryCode::no_target;
  }
  std::vector<UnfiredFault> unfired;
  for (const FaultSpec& fault : cluster.plan.faults) {
    if (const auto found = had_target.find(fault.name); found != had_target.end()) {
      if (!found->second) unfired.push_back({fault.name, "it found nothing to change"});
    } else {
      unfired.push_back(
          {fault.name, cluster.faults_ended ? "its trigger did not fire within run.duration" : "the run ended early"});
    }
  }
  return unfired;
}

// Its hooks precede those of the features.
struct MeteredCluster {
  MeteredCluster(Target& target, const Scenario& scenario, Plan plan, RunState& state)
      : run{target, scenario, std::move(plan), state} {
    run.hooks.on_event([this](const runtime::ProductEvent& event) { impact.event(event); });
    run.hooks.on(RunStage::start, [this] { impact.start(); }, Turn::late);
    run.hooks.on(RunStage::load_ended, [this] { impact.note_backlogs(); });
    run.on_disk_filled = [this](NodeIndex node) { impact.disk_filled(run.cluster.node_names[node]); };
  }

  ClusterRun run;
  ImpactMeter impact{run.cluster, run.model, run.checks};
};

struct AssembledCluster : MeteredCluster {
  using MeteredCluster::MeteredCluster;

  Features features{run, impact};
  AbstractStates states{run.cluster};

  [[nodiscard]] LinkEnd link_end() {
    return {run,
            impact,
            features.quorum.durable(),
            features.groups.checks(),
            features.transactions.checks(),
            features.replication,
            *features.batches};
  }
};

class ScenarioRun {
 public:
  ScenarioRun(const Scenario& scenario, Target& target, const RunnerOptions& options, const ScaleHooks& scale)
      : scenario_{scenario},
        target_{target},
        options_{options},
        scale_{scale},
        state_{.seed = options.seed, .timeline = Timeline{options.keep_events}, .until = &options.until},
        first_{add_cluster(target, scenario, make_plan(scenario, options.seed))},
        phases_{connect_clusters()} {
    state_.after_step = [this](std::string_view phase, Instant limit) {
      for (AssembledCluster& one : clusters_) one.run.sample();
      if (options_.progress) options_.progress({phase, target_.now(), limit, first_.run.model.tally});
    };
    if (options.on_event || options.break_on) {
      state_.after_event = [this](const runtime::ProductEvent& event) {
        if (options_.on_event) options_.on_event(event);
        if (options_.break_on == event.name && ++break_events_ == options_.break_count) first_.run.driver.interrupt();
      };
    }
    first_.impact.observe_writes(options.on_write);
    first_.run.cluster.has_apache_kafka = options.apache_kafka;
    first_.features.applications.observe_output(options.on_output);
    first_.features.applications.repeat_preemptions(options.preemptions);
    first_.features.servers.observe_output(options.on_output);
    if (options.after_final_read) first_.run.hooks.on(RunStage::after_final_read, options.after_final_read, Turn::late);
    if (options.measures_waits) tracer_.emplace(first_.run, first_.impact);
    if (scale.set_timed) first_.run.hooks.on(RunStage::preload, [this] { scale_.set_timed(true); }, Turn::late);
  }
  ScenarioRun(const ScenarioRun&) = delete;
  ScenarioRun& operator=(const ScenarioRun&) = delete;
  ~ScenarioRun() {
    for (AssembledCluster& one : clusters_) one.run.cluster.target.observe_exchanges(nullptr);
    target_.shut_down();
  }

  std::expected<RunResult, LanguageError> run() {
    if (auto unknown = find_unknown_expected_name(scenario_)) return std::unexpected(std::move(*unknown));
    if (auto missing = find_missing_capability(scenario_, first_.run.cluster.plan, target_))
      return std::unexpected(std::move(*missing));
    if (auto up = phases_.set_up(); !up) return std::unexpected(up.error());
    const std::function<void()> serve = [this] { options_.serve(first_.run, first_.impact); };
    phases_.run_under_faults(options_.serve ? serve : episodes_);
    phases_.recover();
    phases_.end_workloads();
    if (scale_.set_timed) scale_.set_timed(false);
    phases_.verify_and_stop(options_.apache_kafka);
    if (const auto& error = first_.run.hooks.error()) return std::unexpected(*error);
    return collect();
  }

  void end_programs() { first_.features.applications.shut_down(); }

  RunResult result_after_assert(const std::string& what) {
    for (AssembledCluster& one : clusters_) one.run.cluster.inspector = nullptr;  // a server may be in the middle of an update
    Check{first_.run.checks, nothing_asserts_check}.fail("assertion", {}, what);
    return collect();
  }

 private:
  AssembledCluster& add_cluster(Target& target, const Scenario& scenario, Plan plan) {
    AssembledCluster& added = clusters_.emplace_back(target, scenario, std::move(plan), state_);
    added.run.faults.on_fire(options_.on_fault);
    if (options_.apache_kafka) added.run.model.history.allow_stale_high_watermarks();
    if (options_.on_state) report_states(added);
    added.run.attach();
    if (options_.on_cluster) options_.on_cluster(added.run);
    return added;
  }

  void report_states(AssembledCluster& added) {
    const auto on_event = [this, &added](const runtime::ProductEvent& event) {
      const auto state = added.run.under_faults ? added.states.at(event) : std::nullopt;
      if (state) options_.on_state({*state, target_.now() - added.run.cluster.begun});
    };
    added.run.hooks.on_rare_event(on_event, Turn::late);
  }

  std::vector<ClusterRun*> connect_clusters() {
    Target* const second = scenario_.link ? target_.add_cluster() : nullptr;
    if (second == nullptr) return {&first_.run};
    const Scenario& mirror = destination_.emplace(destination_of(freeze(scenario_, state_.seed)));
    AssembledCluster& destination = add_cluster(*second, mirror, make_plan(mirror, state_.seed));
    first_.run.faults.add_cluster(destination.run.faults);
    link_ = std::make_unique<LinkFeature>(first_.link_end(), destination.link_end());
    return {&first_.run, &destination.run};
  }

  void add_execution(RunResult& result) {
    ExecutionRecord execution = target_.execution_record();
    result.seed = state_.seed;
    result.id = RunId{scenario_.name, state_.seed, scenario_.digest, std::move(execution.branches)}.to_string();
    result.trace = std::move(execution.trace_hash);
    result.last_events = std::move(execution.last_events);
    result.virtual_time = target_.now().time_since_epoch();
    result.events = execution.steps;
    result.crossings = execution.trace_records;
    result.broke_on_event = options_.break_on && break_events_ >= options_.break_count;
    result.faults = target_.fault_statistics().entries();
    result.faults.resize(phases_.scenario_faults().value_or(result.faults.size()));
    name_struck(result.faults, first_.run.cluster.plan);
    for (const FaultEntry& fault : result.faults) result.faults_that_hit += fault.effects > 0 ? 1 : 0;
    result.timeline = state_.timeline.entries();
    result.traced = state_.timeline.traced();
    for (const auto& [name, count] : state_.timeline.counts())
      result.event_counts.emplace_back(runtime::to_string(name), count);
    for (const ReachedPoint* point : reached_points()) result.reached.emplace_back(point->name(), point->times());
    result.nodes = state_.node_names;
    if (tracer_) tracer_->finish();
    result.record = state_.record;
  }

  void add_measures(RunResult& result) {
    result.tally = first_.run.model.tally;
    if (first_.run.cluster.inspector != nullptr)
      first_.run.cluster.settle_clients();  // a run that stops early has blocked producers
    const NodeInspector* inspector = target_.inspector();
    if (inspector != nullptr && inspector->tiers() != nullptr) result.tiers = inspector->tiers()->measures();
    const StaysAvailable& availability = first_.features.records.checks().availability();
    result.latencies = availability.latencies();
    result.longest_failover = availability.longest_failover();
    result.longest_gap = availability.longest_gap();
    result.available_after_heal = availability.available_after();
    result.impact = first_.impact.finish();
    result.groups = first_.features.groups.watch().measures();
    if (link_) {
      LinkImpact& link = result.impact.link.emplace(link_->impact());
      const Impact moved = link.cutover.empty() ? Impact{} : clusters_.back().impact.finish();
      if (!link.cutover.empty() && (moved.complete || moved.records_lost > 0))
        link.destination_records_lost = moved.records_lost;
    }
    if (Gauges* gauges = first_.features.replication.gauges()) {
      result.series = gauges->series();
      result.without_leader = gauges->without_leader();
    }
  }

  Verdict decide(RunResult& result) {
    if (result.findings.empty() && state_.interrupted) return Verdict::interrupted;
    // A failed run has them too, because its finding may be a known bug, after which the episodes went on.
    result.gates = first_.run.hooks.interim_anomalies();
    result.interim_anomalies = result.gates.size();
    if (!result.findings.empty()) return Verdict::failed;
    // A feature that stops the run gives the reason. The lack of activity only follows from it.
    if (!state_.stopped || (result.gates.empty() && first_.run.hooks.unmet_requirements().empty()))
      std::ranges::move(gates_closed_by(result, scenario_.expect, first_.run.cluster.plan), std::back_inserter(result.gates));
    for (const AssembledCluster& one : clusters_)
      std::ranges::copy(one.run.hooks.unmet_requirements(), std::back_inserter(result.gates));
    std::ranges::move(unmet_waiver_requirements(scenario_.expect, result), std::back_inserter(result.gates));
    std::ranges::move(unmet_probe_requirements(scenario_.expect), std::back_inserter(result.gates));
    return result.gates.empty() ? Verdict::held : Verdict::did_nothing;
  }

  RunResult collect() {
    if (options_.before_result) options_.before_result();
    if (options_.on_interrupt && state_.interrupted) options_.on_interrupt(first_.features.applications);
    RunResult result;
    const NodeInspector* inspector = target_.inspector();
    add_execution(result);
    if (first_.features.servers.is_active()) {
      const auto hosted = std::make_shared<HostedResult>();
      hosted->evidence = first_.features.servers.finish(result.timeline);
      hosted->unfired_faults = unfired_faults_of(first_.run.cluster);
      result.hosted = hosted;
    }
    for (const AssembledCluster& one : clusters_)
      add_check_results(one.run.checks, inspector != nullptr, one.run.cluster.scenario.cluster.name, result);
    // After the checks, so that acknowledgements from after the run's end add no finding.
    std::vector<Waiver> waived = std::move(result.impact.waived);
    add_measures(result);
    result.impact.waived = std::move(waived);
    result.applications = first_.features.applications.result(options_.record_inputs || !result.findings.empty());
    const auto failed = std::ranges::find_if(clusters_, [](const auto& one) { return !one.run.checks.findings().empty(); });
    result.journal = (failed != clusters_.end() ? *failed : first_).impact.journal().take_entries();
    if (scale_.to_real_units) scale_.to_real_units(result);
    result.verdict = decide(result);
    result.differences =
        differences_touched(scenario_, first_.run.cluster.plan, result,
                            {.is_inspected = inspector != nullptr, .is_hosted = target_.server_programs() != nullptr});
    if (result.verdict == Verdict::held) return result;
    if (inspector != nullptr) result.last_messages = inspector->recent_messages();
    if (options_.ends_process) return result;
    for (AssembledCluster& one : clusters_) std::ranges::move(node_states(one.run.cluster), std::back_inserter(result.states));
    return result;
  }

  const Scenario& scenario_;
  Target& target_;
  const RunnerOptions& options_;
  const ScaleHooks& scale_;
  RunState state_;
  std::optional<Scenario> destination_;
  std::deque<AssembledCluster> clusters_;
  AssembledCluster& first_;
  std::unique_ptr<LinkFeature> link_;  // null without a [link]
  RunPhases phases_;
  std::function<void()> episodes_ = cluster_episodes(first_.features);
  std::optional<WaitTracer> tracer_;
  std::uint64_t break_events_ = 0;
};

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
  auto run = std::make_unique<ScenarioRun>(scenario, target, options, scale);
  if (options.on_assert)
    options.on_assert([active = run.get()](const std::string& what) { return active->result_after_assert(what); });
  auto result = run->run();
  run->end_programs();
  if (options.ends_process) (void)run.release();  // of a million partitions it would take a while
  return result;
}

}  // namespace squall::scenarios
