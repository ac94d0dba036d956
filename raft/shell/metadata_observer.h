// Receives the decisions of a node's quorum member and controller, so that a test can check invariants when they are made.
// A node has no observer in production. No method may wait or change the node. Times are on the node's own clock.
#pragma once

#include "core/base/time.h"
#include "raft/controller/decision.h"
#include "raft/quorum/effects.h"
#include "raft/quorum/events.h"

namespace squall::protocol {
struct AlterPartitionRequest;
struct AlterPartitionResponse;
struct BrokerHeartbeatRequest;
struct BrokerHeartbeatResponse;
}  // namespace squall::protocol

namespace squall::raft {

class Quorum;

class MetadataObserver {
 public:
  // ---- the quorum ----
  virtual void quorum_started(const Quorum& quorum, Instant now) = 0;
  // The effects of the step have not been carried out yet.
  virtual void quorum_stepped(const Quorum& quorum, const Event& event, Instant now) = 0;
  virtual void sending(const OutboundRequest& request) = 0;
  virtual void sending(const OutboundResponse& response) = 0;

  // ---- the controller; `image` is its state before the decision ----
  virtual void activating(const MetadataImage& image, Offset high_watermark, Instant now) = 0;
  // `image` is the state that it keeps as a standby.
  virtual void resigned(const MetadataImage& image) = 0;
  virtual void decided(const MetadataImage& image, const protocol::AlterPartitionRequest& request,
                       const protocol::AlterPartitionResponse& response, const Records& records) = 0;
  virtual void decided(const MetadataImage& image, const protocol::BrokerHeartbeatRequest& request,
                       const protocol::BrokerHeartbeatResponse& response, const Records& records, Instant now) = 0;
  // An AllocateProducerIds or AssignReplicasToDirs request.
  virtual void decided(const MetadataImage& image, NodeId broker, std::int64_t broker_epoch, bool accepted) = 0;
  virtual void registered(NodeId broker, Instant now) = 0;
  virtual void ran_periodic_task(const MetadataImage& image, const Records& records, Instant now) = 0;
  // The controller of `epoch` responds with a decision that depends on the log below `end`.
  virtual void responding(LeaderEpoch epoch, Offset end) = 0;

 protected:
  ~MetadataObserver() = default;
};

}  // namespace squall::raft
