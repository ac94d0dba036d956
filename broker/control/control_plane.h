// The node's part in the control plane: the metadata log, the quorum around it, the controller if the node has that role, and
// the loader that turns what is committed into images. In ZooKeeper mode there is none of these, but what stands for all of
// them.
#pragma once

#include <expected>
#include <memory>
#include <string>

#include "broker/broker.h"
#include "broker/config/config_schema.h"
#include "raft/controller/decision.h"

namespace squall::raft {
class ControllerNode;
class MetadataLoader;
class MetadataLog;
class QuorumNode;
}  // namespace squall::raft

namespace squall::broker {

struct BrokerState;
class MigrationDriver;
class ZnodePlane;

struct ControlPlane {
  explicit ControlPlane(const BrokerConfig& config);
  ~ControlPlane();
  ControlPlane(const ControlPlane&) = delete;
  ControlPlane& operator=(const ControlPlane&) = delete;

  BrokerConfigSchema schema;
  std::unique_ptr<raft::MetadataLog> log;
  std::unique_ptr<raft::QuorumNode> quorum;
  std::unique_ptr<raft::ControllerNode> controller;  // null: not a controller
  std::unique_ptr<raft::MetadataLoader> loader;
  std::unique_ptr<MigrationDriver> migration;  // null: this is no controller of a cluster that comes from ZooKeeper mode
  // ZooKeeper mode: then all of the above but the schema is null, unless the broker is on its way to a quorum.
  std::unique_ptr<ZnodePlane> znodes;
  runtime::FiberId announcer;  // of `announce_controller`

  [[nodiscard]] bool is_active_controller() const;
  // The newest published image; never null.
  [[nodiscard]] const std::shared_ptr<const raft::MetadataImage>& image() const;
  // May wait. False: the deadline, or the end.
  bool wait_until_published(Offset offset, Instant deadline);
};

// May wait. Opens the metadata log and makes the rest around it; nothing runs yet. The listeners are bound: a voter tells
// where it listens.
[[nodiscard]] std::expected<std::unique_ptr<ControlPlane>, StartError> open_control_plane(BrokerState& state);
// May wait for the ensemble. Makes what stands for all that in ZooKeeper mode, and learns the cluster's id.
[[nodiscard]] std::expected<void, StartError> open_znode_plane(BrokerState& state);
// May wait. Beside it, what follows the quorum that the cluster migrates to (KIP-866).
[[nodiscard]] std::expected<void, StartError> open_quorum_beside_znodes(BrokerState& state);
// What a new cluster begins with: the levels of its features, eligible leader replicas (KIP-966) among them as in Kafka
// from 4.1.
[[nodiscard]] raft::Records first_records(const BrokerConfig& config);
void start(ControlPlane& plane);
// May wait. A leader hands over for at most `grace`.
void stop(ControlPlane& plane, Duration grace);

}  // namespace squall::broker
