// The admin workload, and the checks on the errors, waits and failovers of all requests.
#pragma once

#include <memory>

#include "runtime/world.h"

namespace squall::scenarios {

class CheckList;
class ClusterRun;
class HistoryChecks;
class ImpactMeter;
class MetadataDurable;
class MetadataLinearizable;
struct ClientNode;
struct Cluster;
struct ClusterModel;

// The checks to which an admin client reports.
struct AdminChecks {
  CheckList& list;
  HistoryChecks& records;
  MetadataDurable& durable;
  MetadataLinearizable& linearizable;
};

void run_admin(Cluster& cluster, ClusterModel& model, const AdminChecks& checks, ImpactMeter& impact, ClientNode& node,
               runtime::World& world);

class ApiFeature {
 public:
  ApiFeature(ClusterRun& run, ImpactMeter& impact, const AdminChecks& checks);
  ~ApiFeature();

 private:
  struct Watches;
  std::unique_ptr<Watches> watches_;  // from the start of the workloads to the stop of the cluster
};

}  // namespace squall::scenarios
