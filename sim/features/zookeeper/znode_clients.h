// The clients of the ensemble: the znode workload, and the tasks of the run's control client. All of them may wait.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "core/runtime/world.h"

namespace squall::scenarios {

struct ClientNode;
struct Cluster;
struct ClusterModel;
class ImpactMeter;
class StaysAvailable;
struct WorkloadPlan;
struct ZnodeChecks;

struct ZnodeClients {
  Cluster& cluster;
  ClusterModel& model;
  ZnodeChecks& checks;
};

void run_znodes(const ZnodeClients& clients, StaysAvailable& availability, ImpactMeter& impact, ClientNode& client,
                runtime::World& world);
// The parent of the workload's ephemeral znodes.
[[nodiscard]] std::string ephemerals_path(const WorkloadPlan& workload);

// Creates the znodes that the workloads start with. Returns false at the deadline, with the last error in `why`.
[[nodiscard]] bool create_znodes(const ZnodeClients& clients, runtime::World& world, Instant deadline, std::string& why);
// Deletes those that exist, in this order, and retries without a limit.
void remove_znodes(const ZnodeClients& clients, runtime::World& world, const std::vector<std::string>& paths);
// Returns the data of those that exist, and retries without a limit.
[[nodiscard]] std::map<std::string, std::string> read_znodes(const ZnodeClients& clients, runtime::World& world,
                                                             const std::vector<std::string>& paths);
// Likewise. Empty if the znode does not exist.
[[nodiscard]] std::vector<std::string> list_znodes(const ZnodeClients& clients, runtime::World& world, const std::string& path);
// The ensemble must accept a write by the deadline.
void probe_ensemble(const ZnodeClients& clients, runtime::World& world, Instant deadline);
// Reads every known znode, and waits until no ephemeral one is left. The workloads have ended.
void sweep_znodes(const ZnodeClients& clients, runtime::World& world, Instant deadline);

}  // namespace squall::scenarios
