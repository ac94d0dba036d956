// Observes the group coordinators of all brokers. It passes each of their steps to a `CoordinatorAudit`, and checks the shell
// around them: loading, admission, and that a response waits for the high watermark.
#pragma once

#include <memory>
#include <vector>

#include "sim/engine/cluster.h"
#include "sim/features/groups/history/group_checks.h"
#include "sim/model/cluster_model.h"

namespace squall::scenarios {

class TransactionChecks;

class CoordinatorWatch {
 public:
  CoordinatorWatch(Cluster& cluster, ClusterModel& model, GroupChecks& groups, TransactionChecks& transactions);
  ~CoordinatorWatch();
  CoordinatorWatch(const CoordinatorWatch&) = delete;
  CoordinatorWatch& operator=(const CoordinatorWatch&) = delete;

  // The observer for a new process of the server. It lives as long as the watch.
  [[nodiscard]] broker::GroupObserver* process_started(NodeIndex node);
  // Call about every 100 ms.
  void sample();

 private:
  struct Shared;
  class Process;
  class Shard;

  std::unique_ptr<Shared> shared_;
  std::vector<std::unique_ptr<Process>> processes_;
};

}  // namespace squall::scenarios
