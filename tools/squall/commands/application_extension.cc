#include "tools/squall/commands/application_extension.h"

#include "reports/run/application_output.h"
#include "sim/engine/cluster_run.h"
#include "sim/features/applications/traffic/traffic_watch.h"
#include "sim/verdict/impact/meter.h"

namespace squall::scenarios {
namespace {

class ApplicationExtension final : public ServeExtension {
 public:
  void start(ClusterRun& run, ImpactMeter& impact) override {
    bounds_ = run.cluster.scenario.expect.impact;
    watch_ = std::make_unique<TrafficWatch>(run, impact);
  }

  void request(const OutsideConnection& connection, const OutsideRequest& request) override {
    watch_->request(connection.id, {}, connection.broker, request.frame);
  }

  void response(const OutsideConnection& connection, const OutsideResponse& response) override {
    if (response.delivered) watch_->response(connection.id, response.frame);
  }

  void closed(const OutsideConnection& connection, const OutsideClose& /*close*/) override { watch_->closed(connection.id); }

  void serving_ended(ClusterRun& /*run*/) override { watch_->end_measuring(); }

  void finish(ClusterRun& /*run*/) override { watch_->read_logs(); }

  ExtensionReport report() override {
    if (!watch_) return {"", "application", application_json({}, bounds_), {}};
    const ApplicationReport& traffic = watch_->report();
    return {application_text(traffic), "application", application_json(traffic, bounds_), watch_->failures()};
  }

 private:
  std::unique_ptr<TrafficWatch> watch_;  // null until the cluster is up
  ImpactBounds bounds_;
};

}  // namespace

std::unique_ptr<ServeExtension> make_application_extension() { return std::make_unique<ApplicationExtension>(); }

}  // namespace squall::scenarios
