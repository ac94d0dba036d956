// Drives the migration from ZooKeeper mode (broker/migration) on a controller of the quorum: keeps a session with the ensemble,
// hands over what happens there and in the metadata, and carries out what is to be done.
#pragma once

#include <deque>
#include <memory>
#include <variant>

#include "broker/broker.h"
#include "broker/zk_mode/core_link.h"
#include "broker/zk_mode/migration/migration.h"
#include "broker/zk_mode/session_keeper.h"
#include "runtime/gate.h"
#include "runtime/news.h"

namespace squall::raft {
struct MetadataDelta;
}  // namespace squall::raft

namespace squall::broker {

class MigrationDriver {
 public:
  explicit MigrationDriver(BrokerState& state);
  ~MigrationDriver();
  MigrationDriver(const MigrationDriver&) = delete;
  MigrationDriver& operator=(const MigrationDriver&) = delete;
  void start();
  // Both may wait, each for at most `grace`. A cluster that goes back finds nothing but the znodes: so the first stops the
  // controller, and waits until all that it has decided is published; the second writes that there. In between, the loader and
  // the quorum are stopped.
  void begin_stop(Duration grace);
  void stop(Duration grace);

  // ---- never wait ----
  // This node's controller is active: its image ends at `end`.
  void led(LeaderEpoch epoch, Offset end);
  void published(const std::shared_ptr<const raft::MetadataImage>& image, const raft::MetadataDelta& delta);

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

  BrokerState& state_;
  runtime::Gate gate_;
  runtime::News news_;
  bool stopping_ = false;
  bool stopped_ = false;
  bool leads_ = false;  // as the core was told last
  Migration core_;
  std::deque<Event> events_;
  CoreLink link_;
  SessionKeeper keeper_;
};

}  // namespace squall::broker
