// The ZooKeeper ensemble, the znode workloads, and the migration to KRaft.
#pragma once

#include "sim/features/zookeeper/history/znode_checks.h"
#include "sim/features/zookeeper/znode_clients.h"

namespace squall::scenarios {

class ClusterRun;

class ZooKeeperFeature {
 public:
  ZooKeeperFeature(ClusterRun& run, ImpactMeter& impact, StaysAvailable& availability);

  [[nodiscard]] ZnodeChecks& checks() { return checks_; }
  [[nodiscard]] const ZnodeClients& clients() const { return clients_; }

 private:
  ZnodeChecks checks_;
  ZnodeClients clients_;
};

}  // namespace squall::scenarios
