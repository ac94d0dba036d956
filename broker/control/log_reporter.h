// Describes this broker's logs in its heartbeats while their partitions await a comparison (raft/controller/log_comparisons.h).
// No method waits.
#pragma once

#include <cstddef>
#include <optional>

#include "core/base/time.h"
#include "core/protocol/messages/forward.h"
#include "raft/metadata/metadata_image.h"

namespace squall::broker {

class BrokerConfig;
class PartitionTable;

// The effective squall.unclean.recovery.timeout.ms.
[[nodiscard]] Duration unclean_recovery_timeout(const BrokerConfig& config);

class LogReporter {
 public:
  // Returns whether a heartbeat should be sent at once.
  [[nodiscard]] bool partitions_changed(const raft::MetadataImage& image, NodeId self);
  // Adds a limited number of logs. The next call continues after them.
  void add_logs(const raft::MetadataImage& image, const PartitionTable& table, protocol::BrokerHeartbeatRequest& request);
  // Returns whether the next heartbeat should follow at once.
  [[nodiscard]] bool heartbeat_succeeded(const protocol::BrokerHeartbeatRequest& request,
                                         const protocol::BrokerHeartbeatResponse& response);

 private:
  std::optional<raft::PartitionKey> resume_at_;
  std::size_t waiting_ = 0;
  bool is_fenced_ = true;
};

}  // namespace squall::broker
