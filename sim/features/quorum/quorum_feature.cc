#include "sim/features/quorum/quorum_feature.h"

#include <algorithm>

#include "broker/config/config.h"
#include "sim/engine/cluster_run.h"
#include "sim/engine/engine_checks.h"
#include "sim/engine/operator/procedures.h"
#include "sim/features/quorum/history/quorum_waivers.h"
#include "sim/features/quorum/quorum_watch.h"
#include "sim/targets/node_inspector.h"

namespace squall::scenarios {
namespace {

// The time after which a controller without followers has stepped down.
Duration step_down_time(const Cluster& cluster) {
  Duration election{};
  for (const ServerNode& server : cluster.servers) {
    election = std::max(election, server.config->milliseconds("controller.quorum.fetch.timeout.ms") +
                                      server.config->milliseconds("controller.quorum.election.timeout.ms"));
  }
  return 2 * election;
}

void settle_voters(const Cluster& cluster, CheckList& checks, RunDriver& driver) {
  const auto agreed = [&] {
    if (cluster.voter_changes != 0) return false;
    const std::vector<VoterView> voters = cluster.view().voters();
    return !voters.empty() && std::ranges::all_of(cluster.servers, [&](const ServerNode& server) {
      const ServerInspector* process = cluster.inspect(server);
      return process == nullptr || process->voters() == voters;
    });
  };
  if (driver.await("voters settle", stop_limit, agreed) || driver.stopped()) return;
  const Check check{checks, voters_agree_check};
  if (cluster.voter_changes > 0) return check.fail("change_pending", {}, "a voter change did not complete after the heal");
  check.fail("disagreement", {}, "the nodes disagree on the set of voters");
}

// The monitors cannot know which comparisons they have missed, so each invariant that applies to the run counts one more.
void count_stopped_invariants(const Plan& plan, CheckList& checks) {
  if (std::ranges::count(checks.waivers().records(), &metadata_unknown_waiver, &WaiverRecord::rule) == 0) return;
  const auto has = [&](WorkloadKind kind) { return std::ranges::count(plan.workloads, kind, &WorkloadPlan::kind) > 0; };
  for (const WaiverRule::Target& target : metadata_unknown_waiver.targets()) {
    const std::string_view name = target.check->name;
    const bool applies = checks.counts(*target.check).compared > 0 || (name.starts_with("tiered_") && plan.store) ||
                         (name == "compaction_valid" && has(WorkloadKind::table)) ||
                         (name == "transaction_decisions_valid" && has(WorkloadKind::transactions));
    if (applies) static_cast<void>(Check{checks, *target.check}.skips("", {}));
  }
}

}  // namespace

QuorumFeature::QuorumFeature(ClusterRun& run)
    : durable_{run.checks},
      linearizable_{run.checks},
      watch_{std::make_shared<QuorumWatch>(run.cluster, run.model.atlas, durable_)} {
  Cluster& cluster = run.cluster;
  run.hooks.on(RunStage::finish, [&run] { count_stopped_invariants(run.cluster.plan, run.checks); });
  if (!cluster.plan.has_brokers()) return;
  run.faults.steps().add_procedure(FaultKind::add_partitions, [this](RunningStep& step, auto /*targets*/, Random& random) {
    return run_add_partitions(step, step.spec.value("count").draw(random),
                              [&](std::int32_t total) { durable_.widening(step.spec.step.topic, total); });
  });
  cluster.lacks_partitions = [this](const auto& announced) { return durable_.lacks_partitions(announced); };
  run.hooks.on_rare_event([this](const runtime::ProductEvent& event) { watch_->event(event); });
  run.hooks.on(RunStage::healed, [this, &cluster] { linearizable_.judge_refusals(cluster.now() + step_down_time(cluster)); });
  if (cluster.plan.dynamic_voters)
    run.hooks.on(RunStage::compare, [&run] { settle_voters(run.cluster, run.checks, run.driver); }, Turn::early);
  if (cluster.inspector == nullptr) return;
  run.hooks.on_sample([this] { watch_->note_high_watermarks(); });
  run.hooks.on(RunStage::healed, [this] { watch_->healed(); });
  run.hooks.on(RunStage::compare, [this, &run] { watch_->compare(run.driver); }, Turn::late);
}

}  // namespace squall::scenarios
