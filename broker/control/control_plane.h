// The broker's interface to whatever manages the cluster's metadata: a KRaft quorum (control/kraft_plane.h) or a ZooKeeper
// ensemble (zk_mode/zookeeper_plane.h). No other subsystem knows which one it is.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>

#include "broker/config/config.h"
#include "broker/config/listener_kind.h"
#include "broker/control/controller_channel.h"
#include "broker/node/metadata_source.h"
#include "broker/node/node_identity.h"
#include "broker/node/node_status.h"
#include "broker/node/standing.h"
#include "broker/partition/local_partitions.h"
#include "broker/storage/node_storage.h"
#include "raft/shell/controller_requests.h"

namespace squall::broker {

// What to do at start-up with logs that the metadata does not assign to this broker.
enum class UnassignedLogs : std::uint8_t {
  set_aside,     // the metadata is complete, so they are strays
  remove_moved,  // a ZooKeeper-mode controller omits topics that are being deleted, and names their logs later
};

// What a control plane needs the rest of the node to do. The composition root implements it.
class ControlPlaneHost {
 public:
  // May wait. Opens the local replicas of the published image. Called once, on brokers only.
  virtual void load_partitions(UnassignedLogs unassigned) = 0;
  // May wait; calls are serialised. Makes the replicas follow `image`, which may then be published. Does nothing before
  // `load_partitions`.
  virtual void apply_image(const ImageRef& image, const ImageChange& change) = 0;
  virtual void accept_connections(ListenerKind kind) = 0;
  // Starts log maintenance and replication.
  virtual void begin_serving() = 0;
  // May wait. Serves a client's request that this node would forward, if this node is the active controller.
  virtual ControllerResult<ByteBuffer> serve_forwarded(ByteView request, ByteView client_address) = 0;

 protected:
  ~ControlPlaneHost() = default;
};

// The collaborators of a control plane. All outlive it.
struct ControlPlaneSetup {
  runtime::World& world;
  const BrokerConfig& config;
  NodeStatus& status;
  NodeIdentity& identity;
  const NodeStorage& storage;
  const LocalPartitions& partitions;
  ControlPlaneHost& host;
};

class ControlPlane : public MetadataSource {
 public:
  ControlPlane() = default;
  ControlPlane(const ControlPlane&) = delete;
  ControlPlane& operator=(const ControlPlane&) = delete;
  virtual ~ControlPlane() = default;

  // ---- starting; both may wait ----
  // Before the logs are opened. Sets the cluster id, unless the log directories are its only record.
  [[nodiscard]] virtual std::expected<void, StartError> find_cluster() = 0;
  // After the listeners are bound. Joins the cluster, and has the host load the partitions, accept connections and serve.
  [[nodiscard]] virtual std::expected<void, StartError> join_cluster() = 0;

  // ---- stopping, in this order ----
  // Makes a start in progress return. May wait.
  virtual void abort_start() = 0;
  // Moves this broker's leaderships elsewhere, waiting for at most `grace`.
  virtual void controlled_shutdown(Duration grace) = 0;
  // Stops background reports to the controller.
  virtual void begin_stop() = 0;
  // Fails the requests that this broker has sent or forwarded to the controller for clients.
  virtual void cancel_client_requests() = 0;
  // Ends every wait of a request handler for the controller or for metadata.
  virtual void end_waits() = 0;
  // May wait, for `grace` in each step. Safe after a start that failed or never ran.
  virtual void stop(Duration grace) = 0;

  // ---- notifications; none waits ----
  virtual void on_node_failed() = 0;
  virtual void on_directory_failed() = 0;
  // The local replicas now follow the image after `change`.
  virtual void on_partitions_changed(const ImageChange& change) = 0;

  // ---- state ----
  // Whether the start has come far enough for `image` to be called.
  [[nodiscard]] virtual bool has_image() const = 0;
  // Nothing until then.
  [[nodiscard]] virtual std::optional<ControlPlaneStanding> standing() const = 0;
  [[nodiscard]] virtual bool is_active_controller() const = 0;
  // Of this broker's registration with a KRaft controller; -1 if it has none.
  [[nodiscard]] virtual std::int64_t broker_epoch() const = 0;
  // The level of kraft.version; 0 with static voters and in ZooKeeper mode.
  [[nodiscard]] virtual std::int16_t kraft_version() const = 0;

  // Whether the controller, as of this call, still has this broker as the partition's leader in `epoch`. Waits for at most
  // controller.quorum.request.timeout.ms. False if the controller cannot be reached, and at once on a follower (KIP-392).
  //
  // A paused or isolated leader may have a successor that it has not heard of. It would see a producer's next sequence as a
  // gap, and a consumer's next offset as out of range. Clients cannot recover from OUT_OF_ORDER_SEQUENCE_NUMBER, and they reset
  // their position on OFFSET_OUT_OF_RANGE. So handlers return those errors only if this returns true, and otherwise
  // NOT_LEADER_OR_FOLLOWER.
  [[nodiscard]] virtual bool confirms_leadership(const Partition& partition, LeaderEpoch epoch) = 0;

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
  [[nodiscard]] virtual ControllerResult<ByteBuffer> forward(ByteView request, ByteView client_address, Instant deadline) = 0;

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
};

// For implementations: SQUALL_CONTROLLER_REQUESTS(SQUALL_OVERRIDE_DECIDE).
#define SQUALL_OVERRIDE_DECIDE(name)                                                                                        \
  [[nodiscard]] ControllerResult<protocol::name##Response> decide(const protocol::name##Request& request, Instant deadline, \
                                                                  Offset* end) override;

}  // namespace squall::broker
