// The control plane in ZooKeeper mode. While the cluster migrates (KIP-866) the broker is also a member of the quorum, and its
// requests go there as soon as a KRaft controller has taken over.
#pragma once

#include <memory>

#include "broker/control/managed_control_plane.h"
#include "broker/control/quorum_member.h"

namespace squall::broker {

class ZnodePlane;

class ZooKeeperPlane final : public ManagedControlPlane {
 public:
  // `member` outlives the plane, which opens it if the cluster migrates.
  ZooKeeperPlane(const ControlPlaneSetup& setup, QuorumMember& member);
  ~ZooKeeperPlane() override;

  // Only after `find_cluster`.
  [[nodiscard]] ZnodePlane& znodes() const { return *znodes_; }

  [[nodiscard]] const ImageRef& image() const override;
  bool wait_until_published(Offset offset, Instant deadline) override;

  [[nodiscard]] std::expected<void, StartError> find_cluster() override;
  [[nodiscard]] std::expected<void, StartError> join_cluster() override;

  void abort_start() override;
  void controlled_shutdown(Duration grace) override;
  void begin_stop() override;
  void cancel_client_requests() override { member_.cancel_client_requests(); }
  void end_waits() override;
  void stop(Duration grace) override;

  void on_node_failed() override;
  void on_directory_failed() override;
  void on_partitions_changed(const ImageChange& change) override { member_.directories().metadata_changed(change); }

  [[nodiscard]] bool has_image() const override { return znodes_ != nullptr; }
  [[nodiscard]] std::optional<ControlPlaneStanding> standing() const override;
  [[nodiscard]] bool is_active_controller() const override;
  [[nodiscard]] bool awaits_full_metadata() const override;
  [[nodiscard]] std::int64_t broker_epoch() const override { return member_.broker_epoch(); }
  [[nodiscard]] std::int64_t zookeeper_broker_epoch() const override;
  [[nodiscard]] std::int16_t kraft_version() const override { return 0; }
  [[nodiscard]] bool confirms_leadership(const Partition& partition, LeaderEpoch epoch, Instant since) override;

  [[nodiscard]] ControllerResult<protocol::CreateTopicsResponse> ask(const protocol::CreateTopicsRequest& request,
                                                                     Instant deadline) override;
  [[nodiscard]] ControllerResult<protocol::AllocateProducerIdsResponse> ask(const protocol::AllocateProducerIdsRequest& request,
                                                                            Instant deadline) override;
  [[nodiscard]] ControllerResult<protocol::AlterPartitionResponse> ask(const protocol::AlterPartitionRequest& request,
                                                                       Instant deadline) override;

  [[nodiscard]] bool forwards_requests() const override { return is_led_by_quorum(); }
  [[nodiscard]] ControllerResult<ByteBuffer> forward(ByteView request, const Principal& principal, ByteView client_address,
                                                     Instant deadline) override;
  SQUALL_CONTROLLER_REQUESTS(SQUALL_OVERRIDE_DECIDE)
  [[nodiscard]] ImageRef decision_image() const override { return image(); }
  // `decide` has already waited.
  void wait_until_visible(Offset, Instant) override {}

 private:
  [[nodiscard]] bool is_led_by_quorum() const;

  ControlPlaneSetup setup_;
  QuorumMember& member_;
  std::unique_ptr<ZnodePlane> znodes_;  // null before the start, because creating it opens a session
};

}  // namespace squall::broker
