#include "broker/replication/replication_service.h"

#include <mutex>
#include <set>
#include <string>
#include <string_view>

#include "broker/partition/topic_lookup.h"
#include "broker/replication/repairer.h"
#include "broker/replication/replica_opener.h"
#include "broker/replication/scrubber.h"

namespace squall::broker {
namespace {

std::int32_t small_integer(const BrokerConfig& config, std::string_view key) {
  return static_cast<std::int32_t>(config.integer(key));
}

ReplicationConfig replication_of(const BrokerConfig& config) {
  ReplicationConfig replication;
  replication.lag_max = config.milliseconds("replica.lag.time.max.ms");
  replication.fetch_backoff = config.milliseconds("replica.fetch.backoff.ms");
  replication.min_in_sync = small_integer(config, "min.insync.replicas");
  replication.retries_early = config.boolean("squall.replica.fetch.early.retry.enable");
  replication.has_throttle_grace = config.boolean("squall.replication.throttle.grace.enable");
  replication.times_out_when_deposed = config.boolean("squall.deposed.leader.timeout.enable");
  replication.confirms_leadership = config.boolean("squall.leader.confirmation.enable");
  return replication;
}

const BrokerEndpointImage* endpoint_among_brokers(const MetadataImage& image, std::string_view listener, NodeId id) {
  const BrokerImage* broker = image.brokers.get(id);
  return broker == nullptr ? nullptr : endpoint_of(*broker, listener);
}

BrokerEpoch own_epoch(const MetadataImage& image, NodeId id) {
  const BrokerImage* self = image.brokers.get(id);
  return self == nullptr ? no_broker_epoch : known_epoch(*self);
}

// A broker's own value, else that of all brokers (KIP-226).
std::int64_t rate_of(const MetadataImage& image, NodeId id, std::string_view key) {
  for (const std::string& name : {std::to_string(id.value()), std::string{}}) {
    const auto& values = image.config_of(ConfigResource::broker, name);
    if (const auto at = values.find(key); at != values.end()) {
      if (const auto rate = parse_integer(at->second); rate && *rate >= 0) return *rate;
    }
  }
  return ThrottleWindow::unlimited;
}

}  // namespace

ReplicationService::ReplicationService(runtime::World& world, const BrokerConfig& config, const AppliedMetadata& metadata,
                                       FetchService& fetch, ControlPlane& control, ReplicaMover::OnMoved on_moved)
    : world_{world},
      config_{config},
      metadata_{metadata},
      fetch_{fetch},
      control_{control},
      mover_{world, std::move(on_moved)} {}

ReplicationService::~ReplicationService() = default;

ReplicaManagerOptions ReplicationService::manager_options() {
  const BrokerConfig& config = config_;
  ReplicaManagerOptions options;
  options.self = config.node_id;
  options.fetchers = small_integer(config, "num.replica.fetchers");
  options.limits.max_wait_ms = small_integer(config, "replica.fetch.wait.max.ms");
  options.limits.min_bytes = small_integer(config, "replica.fetch.min.bytes");
  options.limits.partition_max_bytes = small_integer(config, "replica.fetch.max.bytes");
  options.limits.max_bytes = small_integer(config, "replica.fetch.response.max.bytes");
  options.limits.state_high_watermark = fetch_.selects_by_rack;
  options.replication = replication_of(config);
  options.receive_buffer_bytes = config.integer("replica.socket.receive.buffer.bytes");
  options.socket_timeout = config.milliseconds("replica.socket.timeout.ms");
  options.security = config.inter_broker_security;
  options.cluster_id = config.cluster_id;
  options.follower_throttle = replication_throttle(config);
  options.endpoint_of = [this](NodeId id) {
    return endpoint_among_brokers(metadata_.image(), config_.inter_broker_listener, id);
  };
  options.broker_epoch = [this] {
    const BrokerEpoch in_zookeeper{control_.zookeeper_broker_epoch()};
    return in_zookeeper != no_broker_epoch ? in_zookeeper : own_epoch(metadata_.image(), config_.node_id);
  };
  options.rounds_of = [this](const Partition& partition) {
    return fetch_.sessions.rounds_of({partition.topic_id(), partition.name().topic, partition.name().partition});
  };
  options.is_being_added = [this](const Partition& partition) {
    return is_adding_replica(metadata_.image(), partition, config_.node_id);
  };
  options.remote_tier = [this] { return fetch_.remote; };
  options.controller = this;
  options.syncs_concurrently = config.boolean("squall.nonblocking.requests.enable");
  options.ignores_wall_clock = config.boolean("squall.replica.monotonic.timeout.enable");
  return options;
}

client::Result<protocol::AlterPartitionResponse> ReplicationService::send(const protocol::AlterPartitionRequest& request,
                                                                          Instant deadline) {
  auto answer = control_.ask(request, deadline);
  if (!answer) return std::unexpected(client::Error{.failure = client::Failure::timed_out, .detail = "no controller"});
  return std::move(*answer);
}

std::unique_ptr<PartitionTable> ReplicationService::create_table(log::LogManager& logs, NodeObserver* observer) {
  manager_ = std::make_shared<ReplicaManager>(world_, manager_options());
  const PartitionSetup setup{.self = config_.node_id,
                             .replication = replication_of(config_),
                             .host = manager_.get(),
                             .observer = observer,
                             .repairs_logs = config_.boolean("squall.log.repair.enable"),
                             .groups_flushes = config_.boolean("squall.log.group.flush.enable"),
                             .checks_sequence_after_restart = config_.boolean("squall.restart.sequence.check.enable")};
  return std::make_unique<PartitionTable>(world_, logs, setup,
                                          [this](std::string_view topic) { return metadata_.topic_config(topic); });
}

void ReplicationService::follow_during(log::LogManager& logs, NodeObserver* observer, const std::function<void()>& wait) {
  SQUALL_ASSERT(manager_ == nullptr, "the partitions are not loaded yet");
  const std::vector<PartitionRef> followers = create_table(logs, observer)->open_followers(metadata_.image());
  manager_->start();
  wait();
  manager_->stop();  // waits for the appends
  for (const PartitionRef& partition : followers) partition->close();
  manager_.reset();
}

std::unique_ptr<PartitionTable> ReplicationService::load(log::LogManager& logs, UnassignedLogs unassigned,
                                                         NodeObserver* observer,
                                                         std::function<void(const std::function<bool()>&)> with_table) {
  auto partitions = create_table(logs, observer);
  update_throttles();
  partitions->load(metadata_.image());
  if (unassigned == UnassignedLogs::remove_moved) {
    partitions->remove_moved();
  } else {
    partitions->set_strays_aside();
  }
  scrubber_ = std::make_unique<Scrubber>(world_, config_, metadata_, logs);
  if (!partitions->closed().empty()) opener_ = std::make_unique<ReplicaOpener>(world_, *partitions, with_table);
  repairer_ = std::make_unique<Repairer>(world_, config_, metadata_, *partitions, fetch_.remote, manager_->follower_throttle(),
                                         std::move(with_table));
  mover_.start(logs);
  return partitions;
}

void ReplicationService::update_throttles() {
  const MetadataImage& image = metadata_.image();
  fetch_.leader_throttle.set_rate(rate_of(image, config_.node_id, "leader.replication.throttled.rate"));
  manager_->follower_throttle().set_rate(rate_of(image, config_.node_id, "follower.replication.throttled.rate"));
  mover_.set_rate(rate_of(image, config_.node_id, "replica.alter.log.dirs.io.max.bytes.per.second"));
}

void ReplicationService::start() {
  if (manager_) manager_->start();
  repair();
}

void ReplicationService::scrub_if_due() {
  if (scrubber_) scrubber_->start_if_due();
}

void ReplicationService::repair() {
  if (repairer_) repairer_->wake();
}

void ReplicationService::stop_opening() {
  if (opener_) opener_->stop();
  opener_.reset();
}

void ReplicationService::stop() {
  stop_opening();  // in ZooKeeper mode, a request may have loaded the partitions since the last call
  if (scrubber_) scrubber_->stop();
  if (repairer_) repairer_->stop();
  mover_.stop();
  if (manager_) manager_->stop();
}

}  // namespace squall::broker
