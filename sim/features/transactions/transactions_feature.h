// Transactional producers, pipelines and read_committed consumers.
#pragma once

#include "sim/features/transactions/transaction_clients.h"

namespace squall::scenarios {

class ClusterRun;

// A real cluster may run Kafka or an older release, whose cleaners do not wait for other replicas. Calls `lags` at each sample
// at which a replica of the partition may have been outside the ISR. Does nothing in the simulator.
void watch_replica_lag(ClusterRun& run, PartitionId id, std::function<void()> lags);
[[nodiscard]] ClockSource clocks_of(const Cluster& cluster);

class TransactionsFeature {
 public:
  TransactionsFeature(ClusterRun& run, ImpactMeter& impact, HistoryChecks& records);

  [[nodiscard]] TransactionChecks& checks() { return checks_; }

 private:
  void track_partitions();
  void track_output(const WorkloadPlan& workload, PartitionId id);
  void note_arrivals(const runtime::ProductEvent& event);
  void prepare_epochs();
  void await_commits();
  void drain_pipelines();
  void final_read();

  ClusterRun& run_;
  Cluster& cluster_;
  TransactionChecks checks_;
  TransactionClients clients_;
};

}  // namespace squall::scenarios
