// The clients that take over from a scenario's workloads after a promotion or a failover.
#pragma once

#include "client/producer.h"
#include "harness/features/link/link_state.h"

namespace squall::scenarios {

// Whether the workload's clients stop at the source and start again at the destination.
[[nodiscard]] bool moves_to_destination(const LinkRunState& link, const WorkloadPlan& workload);
// Tells those clients to stop, as if their workloads' `stop` time had come.
void stop_source_clients(LinkRunState& link);
// Starts their counterparts, unless the destination lacks their topic.
void start_moved_clients(LinkRunState& link);

// One record for the destination, noted in `LinkRunState::writes`. Its key is unique, so that compaction keeps it.
class DestinationRecord {
 public:
  DestinationRecord(LinkRunState& link, client::TopicPartition partition);

  // Refers to this object.
  [[nodiscard]] client::ProducerRecord record() const;
  void acknowledged(Offset offset = no_offset) const;

 private:
  LinkRunState* link_;
  client::TopicPartition partition_;
  std::size_t sequence_;
  ByteBuffer payload_;
};

}  // namespace squall::scenarios
