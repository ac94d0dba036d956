// The clients that write and read transactions.
#pragma once

#include <map>
#include <span>
#include <string>

#include "core/client/consumer.h"
#include "sim/engine/cluster.h"
#include "sim/features/records/history/history_checks.h"
#include "sim/features/transactions/history/transaction_checks.h"
#include "sim/model/cluster_model.h"
#include "sim/verdict/impact/meter.h"

namespace squall::scenarios {

// The cluster that the clients use, and the receivers of their reports.
struct TransactionClients {
  Cluster& cluster;
  ClusterModel& model;
  HistoryChecks& records;
  TransactionChecks& checks;
  ImpactMeter& impact;

  [[nodiscard]] PartitionId id_of(const client::TopicPartition& partition) const {
    return model.history.partition_id(partition.topic, partition.partition.value());
  }
  [[nodiscard]] Offset preloaded_end(const client::TopicPartition& partition) const;
};

struct ReadPosition {
  std::int64_t offset = -1;  // after the last record that was reported
  Instant since{};           // see `CommittedRead::from_since`
};
using ReadPositions = std::map<client::TopicPartition, ReadPosition>;  // absent after a seek

[[nodiscard]] std::vector<client::TopicPartition> partitions_of_topic(const Plan& plan, const std::string& topic);
// Whether a workload wrote the record, not the run's own probe.
[[nodiscard]] bool is_workload_record(const client::ConsumedRecord& record);

void report_committed(const TransactionClients& run, std::span<const client::ConsumedRecord> records, ReadPositions& positions,
                      bool is_final, CommittedReads* reads = nullptr);

// Reads the workload's topic from its start, until the fiber is cancelled.
void read_committed_forever(const TransactionClients& run, const ClientNode& node, runtime::World& world);

void run_transactions(const TransactionClients& run, ClientNode& client, runtime::World& world);
// Raises the epoch of the first transactional id to `squall.transaction.initial.epoch`, on servers that lack that setting.
// Returns false at the deadline, with the error in `why`.
[[nodiscard]] bool use_up_epochs(const TransactionClients& run, runtime::World& world, Instant deadline, std::string& why);
// Waits until the pipeline has committed all its input. The time starts again whenever it advances.
void drain_pipeline(const TransactionClients& run, runtime::World& world, const TransactionPlan& pipeline, Instant deadline);
// Waits until no transaction is open, and reads every committed record and offset.
void audit_transactions(const TransactionClients& run, runtime::World& world, Instant deadline);

// The first initialisation waits for the creation of the transaction state topic, which is no outage.
inline void measure_init(OperationTimer& timer, const Cluster& cluster, const WorkloadPlan& workload, Instant began,
                         bool succeeded) {
  constexpr Duration startup = std::chrono::seconds{2};
  if (succeeded && cluster.now() <= cluster.begun + workload.start + startup) return;
  timer.start_at(began);
  succeeded ? timer.ended() : timer.failed();
}

}  // namespace squall::scenarios
