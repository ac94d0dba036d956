// Consumer groups: their members, the checks on them and on their coordinators, and their recovery after the heal.
#pragma once

#include <map>
#include <string>
#include <tuple>

#include "sim/features/groups/coordinator_watch.h"
#include "sim/features/groups/group_watch.h"

namespace squall::scenarios {

class ClusterRun;
class HistoryChecks;
class ImpactMeter;

// Shared by the members of all groups.
struct GroupClients {
  GroupChecks& checks;
  HistoryChecks& records;
  ImpactMeter& impact;
  std::map<std::tuple<std::string, PartitionId, std::int64_t>, int> deaths{};  // by group and poison record
};

void run_group_member(Cluster& cluster, ClusterModel& model, GroupClients& shared, ClientNode& node, runtime::World& world);

class GroupsFeature {
 public:
  GroupsFeature(ClusterRun& run, ImpactMeter& impact, HistoryChecks& records, TransactionChecks& transactions);

  [[nodiscard]] GroupChecks& checks() { return checks_; }
  [[nodiscard]] GroupWatch& watch() { return watch_; }

 private:
  void track();
  void stabilise();
  void drain();

  ClusterRun& run_;
  GroupChecks checks_;
  GroupClients members_;
  GroupWatch watch_;
  CoordinatorWatch coordinators_;
  Instant repairs_from_{};
};

}  // namespace squall::scenarios
