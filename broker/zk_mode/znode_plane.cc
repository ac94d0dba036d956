#include "broker/zk_mode/znode_plane.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/partition/partition.h"
#include "broker/zk_mode/loss_znodes.h"
#include "broker/zookeeper/controller/znodes.h"
#include "core/base/saturated_duration.h"
#include "core/runtime/deadline.h"
#include "raft/metadata/record_version.h"

namespace squall::broker {

using protocol::ErrorCode;

namespace {

// What is known before anybody has said anything: the levels of features by which topics are decided on.
std::shared_ptr<const raft::MetadataImage> first_image() {
  protocol::FeatureLevelRecord level;
  level.name = raft::metadata_version_feature;
  level.feature_level = raft::metadata_version_default;
  return updated(raft::MetadataImage{}, {level}).image;
}

}  // namespace

ZnodePlane::ZnodePlane(const ControlPlaneSetup& setup)
    : setup_{setup},
      schema_{setup.config},
      gate_{setup.world},
      news_{setup.world},
      turn_{setup.world},
      image_{first_image()},
      random_{setup.world.fork_random("topics")},
      driver_{setup.world, driver_options()},
      session_{setup.world, session_options()},
      placements_{setup, [this](const PlacementRecord& record) {
                    return write_placement_znode(session_, setup_.config.node_id, record);
                  }} {}

ZnodePlane::~ZnodePlane() = default;

// Every fiber of the plane holds the broker, and is waited for by `stop`.
std::shared_ptr<void> ZnodePlane::life() {
  struct Life {
    std::shared_ptr<void> node;
    runtime::Gate::Inside inside;
  };
  auto inside = gate_.enter();
  return inside ? std::make_shared<Life>(Life{setup_.status.keep_alive(), std::move(*inside)}) : nullptr;
}

SessionKeeper::Options ZnodePlane::session_options() {
  SessionKeeper::Options options;
  options.session = session_options_of(setup_.config);
  options.session.in_flight_max += 2;  // the controller bounds its own; the rest is for what the broker asks beside it
  options.life = [this] { return life(); };
  options.on_opened = [this](SessionKeeper::SessionRef session) { driver_.opened(std::move(session)); };
  options.on_watch = [this](zookeeper::WatchFired event) {
    if (event.path == zookeeper::config_changes_path) return look_at_configs();
    driver_.watch_fired(std::move(event));
  };
  options.on_expired = [this] {
    driver_.expired();
    look_at_configs();  // their watch is gone
  };
  // A dead broker's session expires at the first tick after its timeout.
  options.id_patience =
      std::max(setup_.config.milliseconds("initial.broker.registration.timeout.ms"), options.session.timeout * 5 / 4);
  options.on_id_taken = [this](const std::string& holder) {
    setup_.status.fail(fmt::format("broker id {} is taken by the live broker at {}; give each broker its own broker.id (ids "
                                   "are not generated, and the default is 1)",
                                   setup_.config.node_id, holder),
                       ExitCode::not_admitted);
  };
  return options;
}

ControllerDriverOptions ZnodePlane::driver_options() {
  const BrokerConfig& config = setup_.config;
  ControllerDriverOptions options;
  options.controller = {.node_id = config.node_id,
                        .listener = config.inter_broker_listener,
                        .in_flight_max = static_cast<std::size_t>(config.integer("zookeeper.max.in.flight.requests")),
                        .unclean_elections = config.boolean("unclean.leader.election.enable"),
                        .auto_rebalance = config.boolean("auto.leader.rebalance.enable"),
                        .rebalance_interval = saturated_duration<std::chrono::seconds>(
                            config.integer("leader.imbalance.check.interval.seconds"))};
  options.security = config.inter_broker_security;
  options.cluster_id = config.cluster_id;
  if (setup_.observer != nullptr) options.observer = &setup_.observer->znode_controller();
  options.life = [this] { return life(); };
  return options;
}

std::expected<std::string, StartError> ZnodePlane::learn_cluster_id() {
  using ZnodeError = zookeeper::ErrorCode;
  const std::string path{zookeeper::cluster_id_path};
  const auto give_up = [&path](ZnodeError error) {
    return cannot_start(
        ExitCode::corrupt_metadata,
        fmt::format("{}: the ensemble returned '{}'; check the servers in zookeeper.connect", path, to_string(error)));
  };
  while (!stopped_) {
    const auto there = session_.call(zookeeper::GetDataRequest{.path = path}, end_of_time);
    if (stopped_) break;
    if (there) {
      if (auto id = zookeeper::decode_cluster_id(there->response.data.value_or(ByteBuffer{}))) return std::move(*id);
      return cannot_start(ExitCode::corrupt_metadata,
                          fmt::format("{}: the znode cannot be read; set it to {} with the cluster.id of a broker's "
                                      "meta.properties, or delete it if the cluster is new",
                                      path, as_text(zookeeper::encode_cluster_id("ID"))));
    }
    if (there.error().code != ZnodeError::no_node) return give_up(there.error().code);
    const std::string made = Uuid::random(random_).to_string();
    (void)session_.call(zookeeper::CreateRequest{.path = std::string{zookeeper::cluster_path}, .data = std::nullopt},
                        end_of_time);
    const auto created =
        session_.call(zookeeper::CreateRequest{.path = path, .data = zookeeper::encode_cluster_id(made)}, end_of_time);
    if (stopped_ || created || created.error().code == ZnodeError::node_exists) continue;
    return give_up(created.error().code);
  }
  return cannot_start(ExitCode::not_admitted, "stopped before the node found its cluster");
}

void ZnodePlane::start() {
  zookeeper::BrokerRegistration registration{.endpoints = {}, .rack = setup_.config.rack};
  if (accepts_kraft_controller_) registration.incarnation = setup_.identity.incarnation;
  for (const ListenerState& listener : setup_.identity.listeners) {
    registration.endpoints.push_back(
        {listener.config.name, listener.advertised_host, listener.advertised_port, wire_id(listener.config.protocol)});
  }
  driver_.start();
  session_.register_broker(setup_.config.node_id, std::move(registration));
  if (auto life = this->life()) {
    setup_.world.spawn("config-follower", [this, life = std::move(life)] {
      if (session_.wait_until_registered()) follow_configs();  // there is /config/changes then
    });
  }
}

bool ZnodePlane::wait_until_loaded() {
  (void)news_.wait_until(end_of_time, [this] { return loaded_ || stopped_ || setup_.status.failure(); });
  return loaded_ && !stopped_ && !setup_.status.failure();
}

void ZnodePlane::tell_directory_failed() {
  auto life = this->life();
  if (life == nullptr) return;
  setup_.world.spawn("directory-note", [this, life = std::move(life)] {
    const zookeeper::CreateRequest note{.path = zookeeper::child_path(zookeeper::log_dir_events_path, "log_dir_event_"),
                                        .data = zookeeper::encode_log_dir_event(setup_.config.node_id),
                                        .mode = zookeeper::CreateMode::persistent_sequential};
    // There is no such path before the first broker has registered: then the controller has told nobody anything yet.
    (void)session_.call(note, end_of_time);
  });
}

void ZnodePlane::end_waits() {
  stopped_ = true;
  news_.tell();
  driver_.stop();
  session_.end_waits();
  connector_.cancel();
  if (connection_) connection_->close();
}

void ZnodePlane::stop(Instant deadline) {
  end_waits();
  session_.stop(deadline);
  gate_.close_and_wait();
}

bool ZnodePlane::is_unreachable() const { return stopped_ || setup_.status.is_stopping(); }

bool ZnodePlane::wait_until_published(Offset offset, Instant deadline) {
  (void)news_.wait_until(deadline, [&] { return is_unreachable() || image_->end_offset >= offset; });
  return image_->end_offset >= offset;
}

bool ZnodePlane::still_leads(const Partition& partition, LeaderEpoch epoch, Instant deadline) {
  const std::string path = zookeeper::state_path(partition.name().topic, partition.name().partition);
  // Behind a sync, what is read is no older than this call.
  if (!session_.call(zookeeper::SyncRequest{.path = path}, deadline)) return false;
  const auto there = session_.call(zookeeper::GetDataRequest{.path = path}, deadline);
  if (!there) return false;
  const auto stands = zookeeper::decode_state(there->response.data.value_or(ByteBuffer{}), there->response.stat.version);
  return stands && stands->leader == setup_.config.node_id && stands->leader_epoch == epoch;
}

}  // namespace squall::broker
