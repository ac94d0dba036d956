// The control plane in KRaft mode.
#pragma once

#include "broker/control/managed_control_plane.h"
#include "broker/control/quorum_member.h"
#include "broker/control/replica_placements.h"

namespace squall::broker {

class KRaftPlane final : public ManagedControlPlane {
 public:
  // `member` outlives the plane, which opens it.
  KRaftPlane(const ControlPlaneSetup& setup, QuorumMember& member) : setup_{setup}, member_{member} {}

  [[nodiscard]] const ImageRef& image() const override;
  bool wait_until_published(Offset offset, Instant deadline) override;

  [[nodiscard]] std::expected<void, StartError> find_cluster() override { return {}; }
  [[nodiscard]] std::expected<void, StartError> join_cluster() override;

  void abort_start() override { member_.abort_start(); }
  void controlled_shutdown(Duration grace) override;
  void begin_stop() override { member_.directories().stop(); }
  void cancel_client_requests() override { member_.cancel_client_requests(); }
  void end_waits() override;
  void stop(Duration grace) override;

  void on_node_failed() override { member_.on_node_failed(); }
  void on_directory_failed() override { member_.directories().tell_failed(); }
  void on_partitions_changed(const ImageChange& change) override { member_.directories().metadata_changed(change); }

  [[nodiscard]] bool has_image() const override { return member_.is_open(); }
  [[nodiscard]] std::optional<ControlPlaneStanding> standing() const override;
  [[nodiscard]] bool is_active_controller() const override;
  [[nodiscard]] std::int64_t broker_epoch() const override { return member_.broker_epoch(); }
  [[nodiscard]] std::int16_t kraft_version() const override;
  [[nodiscard]] bool confirms_leadership(const Partition& partition, LeaderEpoch epoch, Instant since) override;

  [[nodiscard]] ControllerResult<protocol::CreateTopicsResponse> ask(const protocol::CreateTopicsRequest& request,
                                                                     Instant deadline) override;
  [[nodiscard]] ControllerResult<protocol::AllocateProducerIdsResponse> ask(const protocol::AllocateProducerIdsRequest& request,
                                                                            Instant deadline) override;
  [[nodiscard]] ControllerResult<protocol::AlterPartitionResponse> ask(const protocol::AlterPartitionRequest& request,
                                                                       Instant deadline) override;

  [[nodiscard]] bool forwards_requests() const override { return true; }
  [[nodiscard]] ControllerResult<ByteBuffer> forward(ByteView request, const Principal& principal, ByteView client_address,
                                                     Instant deadline) override;
  SQUALL_CONTROLLER_REQUESTS(SQUALL_OVERRIDE_DECIDE)
  [[nodiscard]] ImageRef decision_image() const override;
  void wait_until_visible(Offset end, Instant deadline) override;

 private:
  [[nodiscard]] std::expected<void, StartError> register_broker();
  void check_electable_logs();
  void follow_in_old_session();

  ControlPlaneSetup setup_;
  QuorumMember& member_;
  runtime::FiberId announcer_;
  ReplicaPlacements placements_{setup_, [this](const PlacementRecord& record) {
                                  return write_placement_file(setup_.world, setup_.config.metadata_log_dir, record);
                                }};
};

}  // namespace squall::broker
