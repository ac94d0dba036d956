// Transactional producers, pipelines and read_committed consumers.
#pragma once

#include "harness/features/transactions/transaction_clients.h"

namespace squall::scenarios {

class ClusterRun;

class TransactionsFeature {
 public:
  TransactionsFeature(ClusterRun& run, ImpactMeter& impact, HistoryChecks& records);

  [[nodiscard]] TransactionChecks& checks() { return checks_; }

 private:
  void track_partitions();
  void await_commits();
  void drain_pipelines();
  void final_read();

  ClusterRun& run_;
  Cluster& cluster_;
  TransactionChecks checks_;
  TransactionClients clients_;
};

}  // namespace squall::scenarios
