// How a broker's partitions follow the metadata, wherever that comes from.
#pragma once

#include <functional>
#include <memory>

#include "broker/config/config.h"
#include "broker/control/control_plane.h"
#include "broker/fetch/fetch_service.h"
#include "broker/node/metadata_image.h"
#include "broker/partition/local_partitions.h"
#include "broker/partition/partition_table.h"
#include "broker/replication/replica_manager.h"
#include "broker/storage/replica_mover.h"

namespace squall::broker {

class Repairer;
class ReplicaOpener;
class Scrubber;

class ReplicationService final : private AlterPartitionSender {
 public:
  ReplicationService(runtime::World& world, const BrokerConfig& config, const AppliedMetadata& metadata, FetchService& fetch,
                     ControlPlane& control, ReplicaMover::OnMoved on_moved);
  ~ReplicationService();
  ReplicationService(const ReplicationService&) = delete;
  ReplicationService& operator=(const ReplicationService&) = delete;

  // May wait. Opens the replicas of the applied image, and gives them their roles. See Repairer::WithTable.
  [[nodiscard]] std::unique_ptr<PartitionTable> load(log::LogManager& logs, UnassignedLogs unassigned, NodeObserver* observer,
                                                     std::function<void(const std::function<bool()>&)> with_table);
  // Before `load`: runs the replicas of PartitionTable::open_followers until `wait` returns.
  void follow_during(log::LogManager& logs, NodeObserver* observer, const std::function<void()>& wait);
  // Takes the throttle rates from the applied image.
  void update_throttles();
  // Ends the waits of requests for closed replicas. May wait.
  void stop_opening();
  // Both do nothing before `load`. `stop` may wait.
  void start();
  void stop();
  // Call it periodically. Does nothing before `load` or after `stop`.
  void scrub_if_due();
  // Likewise; see Repairer::wake.
  void repair();
  [[nodiscard]] ReplicaMover& mover() { return mover_; }

 private:
  client::Result<protocol::AlterPartitionResponse> send(const protocol::AlterPartitionRequest& request,
                                                        Instant deadline) override;
  [[nodiscard]] ReplicaManagerOptions manager_options();
  // Also creates the manager.
  [[nodiscard]] std::unique_ptr<PartitionTable> create_table(log::LogManager& logs, NodeObserver* observer);

  runtime::World& world_;
  const BrokerConfig& config_;
  const AppliedMetadata& metadata_;
  FetchService& fetch_;
  ControlPlane& control_;
  std::shared_ptr<ReplicaManager> manager_;  // null before `load`
  std::unique_ptr<Repairer> repairer_;       // likewise
  std::unique_ptr<Scrubber> scrubber_;       // likewise
  std::unique_ptr<ReplicaOpener> opener_;    // null unless `load` has left replicas closed
  ReplicaMover mover_;
};

}  // namespace squall::broker
