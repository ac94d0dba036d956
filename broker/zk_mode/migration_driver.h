// Drives the migration from ZooKeeper mode (migration/) on a controller of the quorum: keeps a session with the ensemble,
// hands over what happens there and in the metadata, and carries out what is to be done.
#pragma once

#include <deque>
#include <memory>
#include <variant>

#include "broker/control/quorum_member.h"
#include "broker/zk_mode/core_link.h"
#include "broker/zk_mode/migration/migration.h"
#include "broker/zk_mode/session_keeper.h"
#include "core/runtime/gate.h"
#include "core/runtime/news.h"

namespace squall::broker {

class MigrationDriver final : public ControllerExtension {
 public:
  MigrationDriver(runtime::World& world, const BrokerConfig& config, const NodeStatus& status, raft::ControllerNode& controller,
                  raft::MetadataLoader& loader);
  ~MigrationDriver() override;
  MigrationDriver(const MigrationDriver&) = delete;
  MigrationDriver& operator=(const MigrationDriver&) = delete;
  void start() override;
  // Both may wait, each for at most `grace`. A cluster that goes back finds nothing but the znodes: so the first stops the
  // controller, and waits until all that it has decided is published; the second writes that there. In between, the loader and
  // the quorum are stopped.
  void begin_stop(Duration grace) override;
  void stop(Duration grace) override;

  // ---- never wait ----
  // This node's controller is active: its image ends at `end`.
  void became_active(LeaderEpoch epoch, Offset end) override;
  void published(const std::shared_ptr<const raft::MetadataImage>& image, const raft::MetadataDelta& delta) override;

 private:
  using Event = std::variant<CoreLink::Opened, QuorumLed, QuorumLost, ImagePublished, MetadataCopied, zookeeper::SessionExpired,
                             zookeeper::ZnodeAnswered, zookeeper::WatchFired>;

  [[nodiscard]] std::shared_ptr<void> life();
  [[nodiscard]] CoreLink::Options link_options();
  [[nodiscard]] SessionKeeper::Options session_options();
  void post(Event event);
  void run();
  void carry_out(MigrationEffects effects);
  void tell(const MigrationPhase& phase);
  void copy(raft::Records records);

  runtime::World& world_;
  const BrokerConfig& config_;
  const NodeStatus& status_;
  raft::ControllerNode& controller_;
  raft::MetadataLoader& loader_;
  runtime::Gate gate_;
  runtime::News news_;
  bool stopping_ = false;
  bool stopped_ = false;
  bool leads_ = false;  // as the core was told last
  Instant repeat_image_at_{};
  Migration core_;
  std::deque<Event> events_;
  CoreLink link_;
  SessionKeeper keeper_;
};

}  // namespace squall::broker
