// The admin workload, and the checks on the errors, waits and failovers of all requests.
#pragma once

#include <memory>

#include "sim/features/api/deletion_watch.h"
#include "sim/features/api/service/damage_waivers.h"

namespace squall::scenarios {

class ClusterRun;
class HistoryChecks;
class ImpactMeter;
class MetadataDurable;
class MetadataLinearizable;

// The checks to which an admin client reports.
struct AdminChecks {
  CheckList& list;
  HistoryChecks& records;
  MetadataDurable& durable;
  MetadataLinearizable& linearizable;
};

void run_admin(Cluster& cluster, ClusterModel& model, const AdminChecks& checks, DeletionWatch& deletions, ImpactMeter& impact,
               ClientNode& node, runtime::World& world);

class ApiFeature {
 public:
  ApiFeature(ClusterRun& run, ImpactMeter& impact, const AdminChecks& checks);
  ~ApiFeature();

 private:
  struct Watches;
  void sample(ClusterRun& run);

  DamageWaivers damage_;
  DeletionWatch deletions_;
  bool had_room_ = true;
  bool has_sampled_ = false;
  std::unique_ptr<Watches> watches_;  // from the start of the workloads to the stop of the cluster
};

}  // namespace squall::scenarios
