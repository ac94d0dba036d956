// The broker's interface to whatever manages the cluster's metadata: a KRaft quorum (control/kraft_plane.h) or a ZooKeeper
// ensemble (zk_mode/zookeeper_plane.h). Request handlers, replication and coordinators use it without knowing which.
#pragma once

#include <cstdint>

#include "broker/control/controller_channel.h"
#include "broker/node/metadata_source.h"
#include "broker/partition/partition.h"
#include "raft/shell/controller_requests.h"

namespace squall::broker {

class ControlPlane : public MetadataSource {
 public:
  // ---- state ----
  [[nodiscard]] virtual bool is_active_controller() const = 0;
  // In ZooKeeper mode, a new controller may send leaderships before the topic changes that this broker has missed.
  [[nodiscard]] virtual bool awaits_full_metadata() const { return false; }
  // The epoch of this broker's registration with a KRaft controller; -1 if it has none.
  [[nodiscard]] virtual std::int64_t broker_epoch() const = 0;
  // In ZooKeeper mode, the epoch by which the current controller knows this broker; otherwise -1.
  [[nodiscard]] virtual std::int64_t zookeeper_broker_epoch() const { return -1; }
  // The level of kraft.version; 0 with static voters and in ZooKeeper mode.
  [[nodiscard]] virtual std::int16_t kraft_version() const = 0;

  // Whether the controller, as of this call, still has this broker as the partition's leader in `epoch`. Waits for at most
  // controller.quorum.request.timeout.ms. False if the controller cannot be reached, and at once on a follower (KIP-392).
  //
  // A paused or isolated leader may have a successor that it has not heard of. It would see a producer's next sequence as a
  // gap, and a consumer's next offset as out of range. Clients cannot recover from OUT_OF_ORDER_SEQUENCE_NUMBER, and they reset
  // their position on OFFSET_OUT_OF_RANGE. So handlers return those errors only if this returns true, and otherwise
  // NOT_LEADER_OR_FOLLOWER. `since` is a time after the request was received: a confirmation from then on is enough.
  [[nodiscard]] virtual bool confirms_leadership(const Partition& partition, LeaderEpoch epoch, Instant since) = 0;

  // ---- this broker's own requests to the active controller; all may wait ----
  [[nodiscard]] virtual ControllerResult<protocol::CreateTopicsResponse> ask(const protocol::CreateTopicsRequest& request,
                                                                             Instant deadline) = 0;
  [[nodiscard]] virtual ControllerResult<protocol::AllocateProducerIdsResponse> ask(
      const protocol::AllocateProducerIdsRequest& request, Instant deadline) = 0;
  [[nodiscard]] virtual ControllerResult<protocol::AlterPartitionResponse> ask(const protocol::AlterPartitionRequest& request,
                                                                               Instant deadline) = 0;

  // ---- clients' requests that change metadata ----
  // Whether a broker must `forward` them. If not, it passes them to `decide`.
  [[nodiscard]] virtual bool forwards_requests() const = 0;
  // May wait. The request and the response are frames without their size (KIP-590).
  [[nodiscard]] virtual ControllerResult<ByteBuffer> forward(ByteView request, const Principal& principal,
                                                             ByteView client_address, Instant deadline) = 0;

  // May wait. Decides a request on this node, and returns when the outcome is durable. `end` is set for `wait_until_visible`.
#define SQUALL_DECLARE_DECIDE(name)                                                                               \
  [[nodiscard]] virtual ControllerResult<protocol::name##Response> decide(const protocol::name##Request& request, \
                                                                          Instant deadline, Offset* end) = 0;
  SQUALL_CONTROLLER_REQUESTS(SQUALL_DECLARE_DECIDE)
#undef SQUALL_DECLARE_DECIDE
  // The image that the next decision is based on.
  [[nodiscard]] virtual ImageRef decision_image() const = 0;
  // Waits until clients of this node see the outcome of a decision.
  virtual void wait_until_visible(Offset end, Instant deadline) = 0;

 protected:
  ~ControlPlane() = default;
};

// For implementations: SQUALL_CONTROLLER_REQUESTS(SQUALL_OVERRIDE_DECIDE).
#define SQUALL_OVERRIDE_DECIDE(name)                                                                                        \
  [[nodiscard]] ControllerResult<protocol::name##Response> decide(const protocol::name##Request& request, Instant deadline, \
                                                                  Offset* end) override;

}  // namespace squall::broker
