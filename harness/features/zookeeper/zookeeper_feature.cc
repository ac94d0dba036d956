#include "harness/features/zookeeper/zookeeper_feature.h"

#include <functional>
#include <memory>

#include "harness/engine/cluster_run.h"
#include "harness/features/zookeeper/ensemble_watch.h"
#include "harness/features/zookeeper/migration_operator.h"

namespace squall::scenarios {
namespace {

const CheckInfo migration_ends_check{"migration_ends", CheckKind::liveness, Listed::with_inspector,
                                     "After the heal, a migration to KRaft completes or is rolled back."};
constexpr Duration migration_limit = std::chrono::seconds{120};

void add_migration_hooks(ClusterRun& run, const ZnodeClients& clients) {
  const auto migration = std::make_shared<MigrationOperator>(clients);
  run.hooks.on_event([migration](const runtime::ProductEvent& event) { migration->event(event); }, Turn::early);
  run.hooks.add_disturbance([migration] { return migration->in_progress(); });
  run.hooks.on(RunStage::started, [migration] { migration->start(); });
  const auto finish = [&run, migration] {
    const auto& bound = run.cluster.scenario.expect.migrated_after_heal;
    const Instant limit = run.cluster.now() + (bound ? Duration{bound->least()} : migration_limit);
    if (!run.driver.run_until("migrating", limit, [&] { return migration->ended(); }) && run.stopped()) return;
    Check{run.checks, migration_ends_check}.expect(migration->ended(), "unfinished", {},
                                                   "the migration did not finish after the heal; its last step: {}",
                                                   migration->step());
  };
  run.hooks.on(RunStage::before_recovery, finish, Turn::early);
}

}  // namespace

ZooKeeperFeature::ZooKeeperFeature(ClusterRun& run, ImpactMeter& impact, StaysAvailable& availability)
    : checks_{run.checks}, clients_{run.cluster, run.model, checks_} {
  if (run.cluster.plan.ensemble == 0) return;
  const auto watch = std::make_shared<EnsembleWatch>(run.cluster, checks_);
  run.cluster.on_ensemble_damage = [watch](NodeIndex node, bool is_corrupt) { watch->damaged(node, is_corrupt); };
  run.hooks.on_set_up(std::bind_front(create_znodes, std::cref(clients_)), Turn::early);
  run.hooks.add_workload(
      [](const WorkloadPlan& workload) { return workload.kind == WorkloadKind::znodes; },
      [&](ClientNode& client, runtime::World& world) { run_znodes(clients_, availability, impact, client, world); });
  const auto add_task = [&](RunStage stage, std::string_view phase, Duration limit, auto* task) {
    const auto bound = std::bind_front(task, std::cref(clients_));
    run.hooks.on(stage, [=, &run] { run.driver.run_control_task(phase, limit, bound); }, Turn::early);
  };
  add_task(RunStage::isolated, "one server isolated", run.cluster.scenario.run.heal, probe_ensemble);
  add_task(RunStage::probe, "after the heal", run.cluster.scenario.run.heal, probe_ensemble);
  add_task(RunStage::final_read, "reading all znodes", final_read_limit, sweep_znodes);
  if (run.cluster.plan.migration) add_migration_hooks(run, clients_);
  if (run.cluster.inspector == nullptr) return;
  run.hooks.on_event([watch](const runtime::ProductEvent& event) { watch->event(event); });
  run.hooks.on(RunStage::compare, [watch, &run] { watch->compare(run.driver); });
}

}  // namespace squall::scenarios
