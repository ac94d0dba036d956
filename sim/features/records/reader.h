// Turns what a consumer polls into observations for the checks.
#pragma once

#include <map>
#include <span>
#include <vector>

#include "core/client/consumer.h"
#include "sim/features/records/record_clients.h"
#include "sim/verdict/impact/consumer_meter.h"

namespace squall::scenarios {

class Reader {
 public:
  // `node` runs a consume workload; null for the final read.
  Reader(Cluster& cluster, ClusterModel& model, HistoryChecks& checks, ImpactMeter& impact, client::Consumer& consumer,
         const ClientNode* node);
  ~Reader();
  Reader(const Reader&) = delete;
  Reader& operator=(const Reader&) = delete;

  // Whether the application works on records instead of polling.
  void set_busy(bool busy) { member_->busy = busy; }
  void watch(const client::TopicPartition& partition, PartitionId id);
  // The reader's position was moved: what it remembers of order and position is void.
  void moved(const client::TopicPartition& partition);
  // The reader was told that its position is outside the log, and has moved to the log start.
  void thrown_out(const client::TopicPartition& partition);
  // One result of `poll`.
  void observe(std::span<const client::ConsumedRecord> records);
  // The consumer found a corrupt batch in the partition.
  void met_corruption(const client::TopicPartition& partition);

  // The lowest offset at which the workload starts: by default it has read the preloaded data before the run.
  [[nodiscard]] Offset first_offset(const client::TopicPartition& partition) const;
  // Records of the partition that were observed.
  [[nodiscard]] std::uint64_t seen(const client::TopicPartition& partition) const;

 private:
  struct Watched {
    PartitionId id = 0;
    bool create_time = true;
    bool replicated = false;
    LeaderEpoch told_in = no_epoch;
    ReadSession session;
    std::uint64_t seen = 0;
  };
  void observe_run(std::span<const client::ConsumedRecord> records);

  Cluster& cluster_;
  ClusterModel& model_;
  HistoryChecks& checks_;
  ImpactMeter& impact_;
  client::Consumer& consumer_;
  const ClientNode* node_;
  bool sweep_;
  ConsumerMeter* meter_ = nullptr;
  ConsumerMeter::Member* member_ = nullptr;
  std::map<client::TopicPartition, Watched> watched_;
  std::vector<ObservedRecord> batch_;
};

// Tells the history of a compacted partition which keys a fetch has returned. `observed` describes `records`.
void note_read_keys(PartitionHistory& history, std::span<const client::ConsumedRecord> records,
                    std::span<const ObservedRecord> observed);

}  // namespace squall::scenarios
