// The node's part in the control plane in ZooKeeper mode: a session with the ensemble, in which the broker is registered; the
// znode controller, which is idle unless this broker is the controller; and the images made of what the active one tells.
//
// There is no log that all brokers read. What this broker knows came in LeaderAndIsr, UpdateMetadata and StopReplica requests;
// it begins to serve when the first that says everything has come (docs/internals/zookeeper-mode.md).
#pragma once

#include <expected>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "broker/config/config_schema.h"
#include "broker/control/managed_control_plane.h"
#include "broker/control/replica_placements.h"
#include "broker/zk_mode/controller_driver.h"
#include "broker/zk_mode/metadata_updates.h"
#include "broker/zk_mode/session_keeper.h"
#include "core/client/connector.h"
#include "core/protocol/messages/allocate_producer_ids.h"
#include "core/protocol/messages/create_partitions.h"
#include "core/protocol/messages/create_topics.h"
#include "core/protocol/messages/delete_topics.h"
#include "core/protocol/messages/incremental_alter_configs.h"
#include "core/runtime/gate.h"
#include "core/runtime/mutex.h"

namespace squall::broker {

class ZnodePlane {
 public:
  using Image = std::shared_ptr<const raft::MetadataImage>;

  explicit ZnodePlane(const ControlPlaneSetup& setup);
  ~ZnodePlane();
  ZnodePlane(const ZnodePlane&) = delete;
  ZnodePlane& operator=(const ZnodePlane&) = delete;

  // May wait for the ensemble. The cluster's id, which its first broker makes.
  [[nodiscard]] std::expected<std::string, StartError> learn_cluster_id();
  // The broker has joined the quorum that the cluster migrates to, so it can obey a controller of that quorum.
  void accept_kraft_controller() { accepts_kraft_controller_ = true; }
  // The listeners are bound, and accept. Registers the broker, and makes it a candidate.
  void start();
  // May wait. False if it was stopped, or the node has failed.
  [[nodiscard]] bool wait_until_loaded();
  void abandon() { news_.tell(); }  // the node has failed: who waits for it to load gives up
  // Never waits. The node is stopping: requests that wait for the controller to contact it give up.
  void begin_stop() { news_.tell(); }
  // Never waits. A log directory has failed: leaves a note for the controller, which asks which replicas stood there.
  void tell_directory_failed();
  // May wait. False: by `deadline` the controller did not allow it; it goes nevertheless.
  bool begin_controlled_shutdown(Instant deadline);
  // Never waits: whoever waits here for the ensemble or the controller gives up.
  void end_waits();
  // May wait. At any time, and again.
  void stop(Instant deadline);

  [[nodiscard]] const Image& image() const { return image_; }
  // May wait. False: the deadline, or it was stopped.
  [[nodiscard]] bool wait_until_published(Offset offset, Instant deadline);
  [[nodiscard]] bool is_active_controller() const { return driver_.core().is_active(); }
  // The controller is one of a quorum, to which the cluster migrates (KIP-866): it is asked as brokers of the quorum do.
  [[nodiscard]] bool is_led_by_quorum() const { return led_by_quorum_; }
  [[nodiscard]] bool awaits_full_metadata() const { return awaits_full_metadata_; }
  [[nodiscard]] std::int64_t broker_epoch() const { return session_.broker_epoch().value(); }
  // The epoch in which this broker is the controller; nothing if it is not.
  [[nodiscard]] std::optional<zookeeper::ControllerEpoch> controls_in() const { return driver_.core().epoch(); }
  // May wait. Whether the ensemble has this broker as the leader of that epoch still.
  [[nodiscard]] bool still_leads(const Partition& partition, LeaderEpoch epoch, Instant deadline);

  // ---- what the active controller says; all may wait, and take turns ----
  // Returns nothing if the controller has used a newer connection. It has then sent this request again, and maybe later ones.
  template <class Request>
  [[nodiscard]] std::optional<typename Request::Response> take(const Request& request, std::int64_t connection) {
    const std::scoped_lock turn{turn_};
    if (request.controller_epoch == controller_epoch_.value() && connection < control_connection_) return std::nullopt;
    auto response = take(request);
    if (response.error_code == protocol::to_wire(protocol::ErrorCode::none)) control_connection_ = connection;
    return response;
  }
  // What other brokers ask this one, as the controller.
  template <class Request>
  [[nodiscard]] ControllerResult<typename Request::Response> decide(const Request& request, Instant deadline) {
    return driver_.ask(request, deadline);
  }

  // ---- what a KRaft controller would decide; all may wait ----
  [[nodiscard]] ControllerResult<protocol::CreateTopicsResponse> submit(const protocol::CreateTopicsRequest& request,
                                                                        Instant deadline);
  [[nodiscard]] ControllerResult<protocol::DeleteTopicsResponse> submit(const protocol::DeleteTopicsRequest& request,
                                                                        Instant deadline);
  [[nodiscard]] ControllerResult<protocol::CreatePartitionsResponse> submit(const protocol::CreatePartitionsRequest& request,
                                                                            Instant deadline);
  [[nodiscard]] ControllerResult<protocol::IncrementalAlterConfigsResponse> submit(
      const protocol::IncrementalAlterConfigsRequest& request, Instant deadline);
  [[nodiscard]] ControllerResult<protocol::AllocateProducerIdsResponse> submit(
      const protocol::AllocateProducerIdsRequest& request, Instant deadline);
  [[nodiscard]] ControllerResult<protocol::AlterPartitionResponse> submit(const protocol::AlterPartitionRequest& request,
                                                                          Instant deadline);
  [[nodiscard]] ControllerResult<protocol::ElectLeadersResponse> submit(const protocol::ElectLeadersRequest& request,
                                                                        Instant deadline);
  [[nodiscard]] ControllerResult<protocol::AlterPartitionReassignmentsResponse> submit(
      const protocol::AlterPartitionReassignmentsRequest& request, Instant deadline);
  [[nodiscard]] ControllerResult<protocol::ListPartitionReassignmentsResponse> submit(
      const protocol::ListPartitionReassignmentsRequest& request, Instant deadline);
  template <class Request>
  [[nodiscard]] ControllerResult<typename Request::Response> submit(const Request&, Instant) {
    return std::unexpected(protocol::ErrorCode::unsupported_version);
  }

 private:
  [[nodiscard]] std::shared_ptr<void> life();
  [[nodiscard]] SessionKeeper::Options session_options();
  [[nodiscard]] ControllerDriverOptions driver_options();
  // May wait.
  template <class Request>
  [[nodiscard]] protocol::ErrorCode admit(const Request& request);
  // The caller holds `turn_`.
  [[nodiscard]] protocol::LeaderAndIsrResponse take(const protocol::LeaderAndIsrRequest& request);
  [[nodiscard]] protocol::UpdateMetadataResponse take(const protocol::UpdateMetadataRequest& request);
  [[nodiscard]] protocol::StopReplicaResponse take(const protocol::StopReplicaRequest& request);
  void add_configs(raft::Records& records);
  void look_at_configs() {
    configs_changed_ = true;
    news_.tell();
  }
  // May wait.
  void follow_configs();
  void take_configs(const std::vector<std::string>& notes, bool some_missed);
  void read_broker_configs(Instant deadline);
  void publish_broker_configs(Instant deadline);  // the caller holds `turn_`
  void take_config(const std::string& topic, Instant deadline);
  void publish(raft::Records records, bool complete);
  template <class Request, class Decide>
  auto decided(const Request& request, Instant deadline, Decide decide);
  // A stopping broker closes its listeners, so it receives no more metadata and confirms no deletion.
  [[nodiscard]] bool is_unreachable() const;
  [[nodiscard]] bool wait_until_deleted(const std::string& topic, Instant deadline);
  template <class Request>
  [[nodiscard]] ControllerResult<typename Request::Response> ask_active(const Request& request, Instant deadline);
  [[nodiscard]] std::shared_ptr<client::Connection> connection_to(NodeId broker, Instant deadline);

  ControlPlaneSetup setup_;
  BrokerConfigSchema schema_;
  runtime::Gate gate_;
  runtime::News news_;   // an image, or the end
  runtime::Mutex turn_;  // of what the controller says, and of configurations
  bool stopped_ = false;
  bool loaded_ = false;
  bool accepts_kraft_controller_ = false;
  bool configs_changed_ = false;                     // there may be notes that were not read
  zookeeper::ControllerEpoch controller_epoch_{-1};  // the newest that was heard of
  bool led_by_quorum_ = false;                       // as of that epoch
  bool awaits_full_metadata_ = false;                // from the controller of that epoch
  std::int64_t control_connection_ = 0;              // the connection id of the last accepted request
  Image image_;
  Random random_;
  client::Connector connector_{setup_.world};
  std::shared_ptr<client::Connection> connection_;  // to the controller, if that is another broker
  NodeId connected_to_ = no_node;
  ControllerDriver driver_;
  SessionKeeper session_;
  ReplicaPlacements placements_;
};

}  // namespace squall::broker
