// This node's membership in a KRaft quorum: its copy of the metadata log, its controller if it has that role, the channels to
// the active controller, and its registration as a broker.
//
// KRaftPlane is built on it. A broker in ZooKeeper mode opens one only while its cluster migrates (KIP-866).
#pragma once

#include <expected>
#include <functional>
#include <memory>

#include "broker/config/config_schema.h"
#include "broker/control/directory_reporter.h"
#include "broker/control/managed_control_plane.h"

namespace squall::raft {
class MetadataLoader;
class MetadataLog;
}  // namespace squall::raft

namespace squall::broker {

class BrokerLifecycle;

// Work that runs next to a controller and follows its leadership: the migration from ZooKeeper mode.
class ControllerExtension {
 public:
  virtual ~ControllerExtension() = default;
  virtual void start() = 0;
  // Both may wait for at most `grace`. The loader and the quorum are stopped between the two.
  virtual void begin_stop(Duration grace) = 0;
  virtual void stop(Duration grace) = 0;
  // This node's controller has become active, and its image ends at `end`. Must not wait.
  virtual void became_active(LeaderEpoch epoch, Offset end) = 0;
  // Must not wait.
  virtual void published(const ImageRef& image, const ImageChange& change) = 0;
};

class QuorumMember {
 public:
  using MakeExtension = std::function<std::unique_ptr<ControllerExtension>(raft::ControllerNode&, raft::MetadataLoader&)>;
  using OnImage = std::function<void(const ImageRef&, const ImageChange&)>;

  // `make_extension` may be empty. It is called only on a controller.
  QuorumMember(const ControlPlaneSetup& setup, MakeExtension make_extension);
  ~QuorumMember();
  QuorumMember(const QuorumMember&) = delete;
  QuorumMember& operator=(const QuorumMember&) = delete;

  // May wait. Opens the metadata log and the channels. The listeners must be bound, because a voter advertises them.
  // `on_image` gets each committed image before it is published, and may wait.
  [[nodiscard]] std::expected<void, StartError> open(OnImage on_image);
  // May wait. For a dry run, instead of `open`: opens the metadata log with the same checks, and replays all of it.
  [[nodiscard]] std::expected<ImageRef, StartError> read_stored_metadata();
  void start();
  // Creates `lifecycle` without starting it.
  void open_lifecycle();

  // ---- the steps of a stop, as in ControlPlane; each is safe before `open` ----
  void abort_start();
  void on_node_failed();
  void cancel_client_requests();
  void stop_lifecycle();
  // May wait. Closes the channels; then the directory reporter ends.
  void stop_channels();
  // May wait. A leader hands over for at most `grace`.
  void stop(Duration grace);

  [[nodiscard]] bool is_open() const { return parts_ != nullptr; }
  // The image whose SCRAM credentials are in force; null before `open`. Voters that log in to each other with SCRAM use their
  // own log, committed or not, until a quorum has formed.
  [[nodiscard]] ImageRef credential_image() const;
  // ---- only once it is open ----
  [[nodiscard]] const raft::MetadataLog& log() const;
  [[nodiscard]] raft::QuorumNode& quorum() const;
  [[nodiscard]] raft::MetadataLoader& loader() const;
  // Null without the controller role.
  [[nodiscard]] raft::ControllerNode* controller() const;
  // For requests that may be slow. Heartbeats and AlterPartition have channels of their own, so that they never queue here.
  [[nodiscard]] ControllerChannel& client_channel() const { return *client_channel_; }
  [[nodiscard]] ControllerChannel& replication_channel() const { return *replication_channel_; }

  // Null before `open_lifecycle`.
  [[nodiscard]] BrokerLifecycle* lifecycle() const { return lifecycle_.get(); }
  // -1 until the broker is registered.
  [[nodiscard]] std::int64_t broker_epoch() const;
  [[nodiscard]] DirectoryReporter& directories() { return directories_; }

 private:
  struct Parts;

  [[nodiscard]] std::expected<void, StartError> open_controller(Parts& parts);
  [[nodiscard]] std::expected<void, StartError> open_metadata_log(Parts& parts);
  void warn_of_tolerated_features(const raft::MetadataImage& image);
  void on_controller_active();
  [[nodiscard]] std::unique_ptr<ControllerChannel> open_channel(Duration request_timeout);

  ControlPlaneSetup setup_;
  MakeExtension make_extension_;
  BrokerConfigSchema schema_;
  std::unique_ptr<Parts> parts_;
  std::unique_ptr<ControllerChannel> client_channel_;
  std::unique_ptr<ControllerChannel> lifecycle_channel_;
  std::unique_ptr<ControllerChannel> replication_channel_;
  std::unique_ptr<BrokerLifecycle> lifecycle_;
  DirectoryReporter directories_;
  ImageRef stored_image_;                       // see `credential_image`
  raft::SupportedFeatures tolerated_features_;  // of the latest image
};

}  // namespace squall::broker
