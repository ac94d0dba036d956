#include "harness/features/api/api_feature.h"

#include "harness/engine/cluster_run.h"
#include "harness/features/api/service/exchange_watch.h"
#include "harness/features/api/service/handover_watch.h"
#include "harness/features/api/service/stability_watch.h"

namespace squall::scenarios {

struct ApiFeature::Watches {
  ExchangeWatch exchanges;
  StabilityWatch stability;
  HandoverWatch handover;

  explicit Watches(ClusterRun& run)
      : exchanges{run.cluster, run.model, run.checks},
        stability{run.cluster, run.model, run.checks},
        handover{run.cluster, run.model.quiet, run.checks} {}
};

ApiFeature::ApiFeature(ClusterRun& run, ImpactMeter& impact, const AdminChecks& checks) {
  run.hooks.add_workload([](const WorkloadPlan& workload) { return workload.kind == WorkloadKind::admin; },
                         [&run, &impact, checks](ClientNode& node, runtime::World& world) {
                           run_admin(run.cluster, run.model, checks, impact, node, world);
                         });
  run.hooks.on(RunStage::start, [this, &run] {
    // The watches need to know the cause of every error, election and metadata write.
    if (run.cluster.inspector == nullptr || run.cluster.plan.outside_clients) return;
    watches_ = std::make_unique<Watches>(run);
    run.cluster.target.observe_exchanges(&watches_->exchanges);
  });
  run.hooks.on(RunStage::stop, [this, &run] {
    run.cluster.target.observe_exchanges(nullptr);
    watches_.reset();
  });
  run.hooks.on_event([this](const runtime::ProductEvent& event) {
    if (!watches_) return;
    watches_->exchanges.event(event);
    watches_->stability.event(event);
    watches_->handover.event(event);
  });
  const auto sample = [this, &run] {
    if (!watches_ || run.stopped()) return;
    watches_->stability.sample();
    watches_->handover.sample();
  };
  run.hooks.on_sample(sample, Turn::early);
}

ApiFeature::~ApiFeature() = default;

}  // namespace squall::scenarios
