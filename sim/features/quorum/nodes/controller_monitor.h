// The decisions of one active KRaft controller about stale requests and broker sessions (KIP-497, KIP-631, KIP-903).
// Times are on the controller's own clock, and `image` is its state before the decision.
#pragma once

#include <map>
#include <optional>

#include "raft/shell/metadata_observer.h"
#include "sim/features/quorum/nodes/quorum_invariants.h"

namespace squall::scenarios {

class ControllerMonitor {
 public:
  ControllerMonitor(CheckList& checks, NodeId controller, Duration session_timeout, Instant activated)
      : check_{checks, controller_decisions_valid_check},
        controller_{controller},
        session_timeout_{session_timeout},
        activated_{activated} {}

  void decided(const raft::MetadataImage& image, const protocol::AlterPartitionRequest& request, const raft::Records& records);
  void decided(const raft::MetadataImage& image, const protocol::BrokerHeartbeatRequest& request,
               const protocol::BrokerHeartbeatResponse& response, Instant now);
  // The leader continues with the epochs in a successful response.
  void check_response(const raft::MetadataImage& image, const protocol::AlterPartitionResponse& response,
                      const raft::Records& records);
  // A heartbeat of a serving broker takes the directories that it reports offline (KIP-858).
  void check_offline_directories(const raft::MetadataImage& image, const protocol::BrokerHeartbeatRequest& request,
                                 const protocol::BrokerHeartbeatResponse& response, const raft::Records& records);
  // Another request with a broker epoch was accepted.
  void accepted(const raft::MetadataImage& image, NodeId broker, std::int64_t broker_epoch);
  void contacted_by(NodeId broker, Instant now);
  void ran_periodic_task(const raft::MetadataImage& image, const raft::Records& records, Instant now);

 private:
  struct Session {
    std::optional<Instant> last_contact;
    std::optional<Instant> expired_since;  // the first periodic task that ran after it had expired
  };

  void check_isr_change(const raft::MetadataImage& image, const protocol::AlterPartitionRequest& request,
                        raft::PartitionKey key);

  Check check_;
  NodeId controller_;
  Duration session_timeout_;
  Instant activated_;
  std::map<NodeId, Session> sessions_;
};

}  // namespace squall::scenarios
