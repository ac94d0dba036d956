// The clients that write and restore keyed tables.
#pragma once

#include <map>
#include <optional>
#include <string_view>

#include "core/client/consumer.h"
#include "sim/engine/cluster.h"
#include "sim/features/compaction/history/table_checks.h"
#include "sim/features/records/history/history_checks.h"
#include "sim/model/cluster_model.h"
#include "sim/verdict/impact/meter.h"

namespace squall::scenarios {

// Every write of a table workload has this header, with its `WriteId` in 8 bytes. Records without it are the harness's own.
inline constexpr std::string_view table_write_header = "write";

// The cluster that the clients use, and the receivers of their reports.
struct TableClients {
  Cluster& cluster;
  ClusterModel& model;
  HistoryChecks& records;
  TableChecks& checks;
  ImpactMeter& impact;
};

[[nodiscard]] std::vector<PartitionId> table_partitions(const TableClients& run, const WorkloadPlan& workload);
void run_table_client(const TableClients& run, ClientNode& client, runtime::World& world);

// Restores the partitions of a table from their log start, as a Kafka Streams state store does, and reports them to the checks.
class TableRestorer {
 public:
  TableRestorer(const TableClients& run, runtime::World& world, client::ClusterOptions cluster, const WorkloadPlan& workload);
  ~TableRestorer() = default;
  TableRestorer(const TableRestorer&) = delete;
  TableRestorer& operator=(const TableRestorer&) = delete;

  // Reads up to the last stable offset. False if an error, the deadline or the end of the workloads came first.
  // A final restore waits until no transaction is open.
  bool restore(PartitionId id, bool is_final, Instant deadline);
  void close() { consumer_.close(); }

 private:
  // `timer` is null for a final restore, which no application waits for.
  bool read_partition(PartitionId id, OperationTimer* timer, Instant deadline);
  [[nodiscard]] std::optional<Offset> find_end(const client::TopicPartition& partition, const TableRestore& restore,
                                               Instant deadline);
  void check_corruption(const TableRestore& restore);

  const TableClients& run_;
  runtime::World& world_;
  const WorkloadPlan& workload_;
  Random random_;
  std::map<PartitionId, OperationTimer> timers_;
  client::Consumer consumer_;
};

}  // namespace squall::scenarios
