#include "broker/broker_node.h"

#include <fmt/format.h>

#include <mutex>
#include <utility>

#include "broker/config/cleaner_settings.h"
#include "broker/config/stored_settings.h"
#include "broker/control/kraft_plane.h"
#include "broker/security/acl/authorizer.h"
#include "broker/storage/format.h"
#include "broker/wiring/tiering.h"
#include "broker/zk_mode/migration_driver.h"
#include "broker/zk_mode/zookeeper_plane.h"
#include "core/base/reached.h"
#include "core/log/damage/scrub.h"
#include "core/log/files.h"
#include "core/runtime/deadline.h"
#include "core/runtime/events.h"
#include "raft/shell/metadata_loader.h"

namespace squall::broker {

// ---- composition ----

std::shared_ptr<BrokerNode> BrokerNode::create(runtime::World& world, BrokerConfig config, NodeObserver* observer) {
  config.cluster_id = std::make_shared<std::string>();
  auto node = std::make_shared<BrokerNode>(world, std::move(config), observer);
  node->status_.set_owner(node);
  return node;
}

BrokerNode::BrokerNode(runtime::World& world, BrokerConfig config, NodeObserver* observer)
    : world_{world},
      config_{std::move(config)},
      observer_{observer},
      metrics_{world.metrics()},
      status_{world, [this] { control_->on_node_failed(); }},
      applied_{config_},
      metadata_turn_{world},
      storage_{world,
               config_,
               applied_,
               {.on_dir_failed = [this](const std::string& dir) { on_dir_failed(dir); },
                .on_log_start_moved = [this](const log::TopicPartition& name) { partitions_.log_start_moved(name); },
                .on_tick = [this] { scrub_and_repair(); }}},
      member_{control_setup(), migration_factory()},
      control_{make_control_plane()},
      lookup_{partitions_, *control_},
      fetch_{world, config_, lookup_},
      replication_{world, config_, applied_, fetch_, *control_, [this](const log::Log& log) { on_log_moved(log); }},
      coordinators_{world, config_, status_, applied_, *control_, lookup_, observer},
      forwarded_{world, metrics_, *control_, forwardable_apis_},
      monitor_{{world, config_, status_, identity_, applied_, storage_, partitions_, *control_, member_, coordinators_.groups,
                coordinators_.transactions, metrics_}} {
  coordinators_.producer_ids.skip_used_ids([this](std::int64_t first, std::int64_t end) -> std::optional<std::int64_t> {
    const Instant deadline = runtime::deadline_in(world_, std::chrono::seconds{5});
    if (storage_.logs().may_know_producer_ids_from(first) && !partitions_.table().closed().wait_until_empty(deadline))
      return std::nullopt;
    if (!partitions_.table().closed().empty()) reached<"broker: producer ids are given out before all logs are open">();
    if (!storage_.logs().store_producer_id_bound(end - 1)) return std::nullopt;
    return highest_producer_id(partitions_.table(), end);
  });
  auto settings = authorizer_settings(config_);
  SQUALL_ASSERT(settings.has_value(), "the configuration was checked");
  if (settings->enabled) authorizer_ = std::make_unique<Authorizer>(world_, std::move(*settings));
  if (config_.object_store != nullptr) {
    tiered_ = std::make_unique<TieredStorage>(world_, config_, status_, identity_.cluster_id, *control_, partitions_);
    remote_reader_ = connect_tiering(world_, *tiered_, identity_.cluster_id, fetch_, partitions_);
  }
  build_api_tables();
}

// Partitions point to the replica manager, so they go first.
BrokerNode::~BrokerNode() { partitions_ = {}; }

ControlPlaneSetup BrokerNode::control_setup() {
  return {world_, config_, status_, identity_, storage_, partitions_, *this, observer_};
}

QuorumMember::MakeExtension BrokerNode::migration_factory() {
  if (!config_.boolean("zookeeper.metadata.migration.enable")) return {};
  return [this](raft::ControllerNode& controller, raft::MetadataLoader& loader) {
    return std::make_unique<MigrationDriver>(world_, config_, status_, controller, loader);
  };
}

std::unique_ptr<ManagedControlPlane> BrokerNode::make_control_plane() {
  if (!config_.uses_znodes()) return std::make_unique<KRaftPlane>(control_setup(), member_);
  auto plane = std::make_unique<ZooKeeperPlane>(control_setup(), member_);
  zookeeper_ = plane.get();
  return plane;
}

// ---- start and stop ----

std::expected<void, StartError> BrokerNode::start() {
  SQUALL_ASSERT(broker_server_ == nullptr, "a broker is started once");
  if (status_.is_stop_requested()) return status_.start_aborted();
  Random incarnations = world_.fork_random("incarnation");
  identity_.incarnation = Uuid::random(incarnations);
  status_.begin_start();
  auto started = start_subsystems();
  status_.end_start(started.has_value());
  return started;
}

std::expected<void, StartError> BrokerNode::start_subsystems() {
  world_.set_thread_limits(thread_limits(config_));
  // Probes need the endpoint during a long recovery. An error is reported later, after those of the directories.
  (void)monitor_.open_endpoint();
  if (auto loaded = tls_.load(); !loaded) return cannot_start(ExitCode::bad_usage, loaded.error());
  tls_.watch(status_, [this]() -> std::optional<ConfigValues> {
    if (!control_->has_image()) return std::nullopt;
    return node_settings(*control_->image(), config_);
  });
  if (auto loaded = sasl_.load(status_); !loaded) {
    return status_.is_stop_requested() ? status_.start_aborted() : cannot_start(ExitCode::bad_usage, loaded.error());
  }
  // Until now, a stop had no wait of the control plane to end.
  if (status_.is_stop_requested()) return status_.start_aborted();
  if (auto found = control_->find_cluster(); !found) return found;
  is_loading_logs_ = true;
  auto opened = storage_.open(identity_.cluster_id);
  is_loading_logs_ = false;
  if (!opened) return opened;
  *config_.cluster_id = identity_.cluster_id;
  if (auto bound = bind_listeners(); !bound) return bound;
  return control_->join_cluster();
}

std::expected<void, StartError> BrokerNode::check_storage() {
  // In ZooKeeper mode, `start` compares this id with the ensemble's before it writes.
  auto cluster_id = formatted_cluster(world_, config_);
  if (!cluster_id) return std::unexpected(cluster_id.error());
  if (auto opened = storage_.open_metadata_only(*cluster_id); !opened) return opened;
  if (config_.uses_znodes()) return {};
  const auto image = member_.read_stored_metadata();
  if (!image) return std::unexpected(image.error());
  // Other nodes may have removed a setting since this one stopped. In a larger cluster, `load_partitions` decides.
  const bool single =
      config_.is_broker && config_.is_controller && (*image)->brokers.size() <= 1 && (*image)->controllers.size() <= 1;
  if (!single) return {};
  if (auto unsafe = unsafe_stored_setting(**image, config_)) return cannot_start(ExitCode::bad_usage, *std::move(unsafe));
  return {};
}

std::expected<void, StartError> BrokerNode::bind_listeners() {
  ServerSetup setup{world_, config_, metrics_, status_, identity_.listeners, last_connection_};
  setup.tls = &tls_;
  setup.on_unreadable = [this](std::span<const log::FileRange> ranges) { log::scrub_unsent(storage_.logs().logs(), ranges); };
  setup.gates = &sasl_;
  setup.rates = &connection_limiter_;
  broker_server_ = std::make_unique<Server>(setup, ListenerKind::broker, broker_apis_);
  controller_server_ = std::make_unique<Server>(setup, ListenerKind::controller, controller_apis_);
  for (Server* server : {broker_server_.get(), controller_server_.get()}) {
    if (auto bound = server->bind(); !bound) return cannot_start(ExitCode::bad_usage, bound.error());
  }
  for (const ListenerState& listener : identity_.listeners) endpoints_.push_back(listener.local);
  return monitor_.open_endpoint();
}

void BrokerNode::stop() {
  if (!status_.request_stop()) return;
  if (status_.is_starting()) control_->abort_start();
  status_.wait_until_start_ended();
  const Duration grace = config_.milliseconds("squall.shutdown.grace.ms");
  if (broker_server_ == nullptr) {
    tls_.stop();
    sasl_.stop();
    status_.begin_stop();
    monitor_.stop();
    control_->stop(grace);
    if (storage_.is_open()) storage_.shutdown(clean_shutdown_epoch());
    return status_.end_stop();
  }
  // Skip controlled shutdown after a fatal error: the broker's log or the controller's has failed.
  if (status_.has_started() && !status_.failure() && config_.boolean("controlled.shutdown.enable")) {
    const std::uint64_t reloads = tls_.reloads();
    control_->controlled_shutdown(grace);
    if (tls_.reloads() > reloads) reached<"regression: a key store is reloaded during a controlled shutdown">();
  }
  tls_.stop();  // the listeners accept connections during the controlled shutdown
  sasl_.stop();
  status_.begin_stop();
  control_->begin_stop();
  // Fetches no longer wait, so clients would spin on an open connection while a coordinator finishes a slow write.
  broker_server_->begin_stop();
  replication_.stop_opening();
  links_.stop();
  if (remote_reader_ != nullptr) remote_reader_->stop();
  if (tiered_ != nullptr) tiered_->stop();
  mirrors_.stop();
  coordinators_.verifier.stop();
  coordinators_.groups.stop();  // responds to members that wait for others
  coordinators_.transactions.stop();
  coordinators_.hanging.stop();
  shares_.begin_stop();
  // A failed quorum responds to nobody, so requests that wait for the controller get no grace period.
  if (status_.failure()) control_->cancel_client_requests();
  broker_server_->stop(runtime::deadline_in(world_, grace), [this] { control_->end_waits(); });
  monitor_.stop();
  coordinators_.transactions.stop_markers();
  shares_.stop();
  replication_.stop();
  control_->stop(grace);
  links_.cancel_reports();
  if (acl_loader_) (void)acl_loader_.join();  // it ends with the metadata loader
  controller_server_->stop(runtime::deadline_in(world_, grace));
  storage_.shutdown(clean_shutdown_epoch());
  world_.emit(runtime::EventName::node_stopped, {{"node_id", config_.node_id.value()}});
  status_.end_stop();
}

// The broker epoch in the clean-shutdown marker. A broker that stops before it registers has not written to its partitions, so
// it keeps the previous epoch. Otherwise the controller would treat its next start as one after a crash (KIP-966).
std::int64_t BrokerNode::clean_shutdown_epoch() const {
  const std::int64_t epoch = control_->broker_epoch();
  return epoch < 0 && !partitions_.is_loaded() ? storage_.logs().previous_broker_epoch() : epoch;
}

void BrokerNode::on_dir_failed(const std::string& dir) {
  if (!storage_.is_open()) return;  // `open` returns the error
  for (const log::LogDirInfo& info : storage_.logs().dirs()) {
    if (info.path == dir) partitions_.fail_directory(info.directory_id);
  }
  control_->on_directory_failed();
  if (auto error = storage_.fatal_error_after(dir)) status_.fail(std::move(*error));
}

void BrokerNode::on_log_moved(const log::Log& log) {
  member_.directories().replica_moved(log.partition().topic);
  // The directory failed during the switch, before it had this replica.
  if (log.is_offline()) on_dir_failed(log::parent_of(log.path()));
}

void BrokerNode::change_damaged_replicas(const std::function<bool()>& change) {
  const std::lock_guard turn{metadata_turn_};
  const bool have_roles_changed = change();
  const auto topics = partitions_.table().take_withdrawal_changes();
  for (const std::string& topic : topics) member_.directories().replica_moved(topic);
  // That notification makes a controller in ZooKeeper mode ask for the state of each replica.
  if (!topics.empty() && config_.uses_znodes()) control_->on_directory_failed();
  if (!have_roles_changed) return;
  if (tiered_ != nullptr) tiered_->follow_repairs();
  mirrors_.follow(applied_.image(), partitions_.table());
  coordinators_.groups.follow(applied_.image(), partitions_.table());
  coordinators_.transactions.follow(applied_.image(), partitions_.table());
  shares_.follow(applied_.image(), partitions_.table());
}

void BrokerNode::scrub_and_repair() {
  replication_.scrub_if_due();
  if (!partitions_.is_loaded()) return;
  replication_.repair();
  coordinators_.hanging.check_if_due(partitions_.table());
}

// ---- for the control plane ----

void BrokerNode::apply_listener_limits(const MetadataImage& image) {
  connection_limiter_.follow_listeners(image);
  for (Server* server : {broker_server_.get(), controller_server_.get()}) {
    if (server != nullptr)
      server->set_listener_limits([&](std::string_view key) { return dynamic_value(key, image, config_); });
  }
}

// The partition table applies the topic defaults, and the replication service its throttles.
void BrokerNode::apply_settings(const MetadataImage& image, const ImageChange& change) {
  setting_warnings_.update(image, change);
  connection_limiter_.follow(image, change.brokers || change.all);
  if (has_foreign_producer_ids(image, config_)) storage_.logs().expect_foreign_producer_ids();
  if (!change.brokers && !change.all) return;
  apply_connection_limits(image, config_);
  apply_listener_limits(image);
  storage_.logs().cordon(cordoned_log_dirs(image, config_));
  apply_thread_counts(image, config_);
  if (tiered_ != nullptr) tiered_->configure(image);
  world_.set_thread_limits(thread_limits(config_));
  storage_.logs().configure_cleaner(
      resolve_cleaner_settings(config_, node_settings(image, config_), image.config_of(ConfigResource::broker, "")));
  const auto expiration = dynamic_value("producer.id.expiration.ms", node_settings(image, config_),
                                        image.config_of(ConfigResource::broker, ""), config_);
  if (const auto ms = parse_integer(expiration.value_or(""))) storage_.logs().set_producer_id_expiration(*ms);
}

void BrokerNode::load_partitions(UnassignedLogs unassigned) {
  const std::lock_guard turn{metadata_turn_};
  if (auto unsafe = unsafe_stored_setting(*control_->image(), config_))
    return status_.fail(*std::move(unsafe), ExitCode::bad_usage);
  // Clients must not meet the stores of server.properties if dynamic settings have replaced them.
  tls_.reload(ConfigValues{node_settings(*control_->image(), config_)}, NodeTls::Rules::start);
  applied_.set_image(control_->image());
  apply_settings(applied_.image(), {.topics = {}, .brokers = true, .all = true});
  storage_.logs().expect_producer_ids_below(applied_.image().next_producer_id);
  partitions_.set_loaded(replication_.load(storage_.logs(), unassigned, observer_,
                                           [this](const std::function<bool()>& change) { change_damaged_replicas(change); }));
  partitions_.table().on_opened = [this](Partition& partition) {
    const PartitionImage* const state = applied_.image().find({partition.topic_id(), partition.name().partition.value()});
    const Uuid assigned = state == nullptr ? Uuid{} : state->directory_of(config_.node_id).value_or(Uuid{});
    // The reporter looks at the whole topic.
    if (assigned != partition.directory() && (!assigned.is_zero() || config_.log_dirs.size() > 1))
      member_.directories().replica_moved(partition.name().topic);
    if (!partition.online() || log::damage_of(partition.log())) replication_.repair();
  };
  coordinators_.groups.follow(applied_.image(), partitions_.table());
  coordinators_.transactions.follow(applied_.image(), partitions_.table());
  shares_.follow(applied_.image(), partitions_.table());
  mirrors_.follow(applied_.image(), partitions_.table());
  coordinators_.verifier.follow();
}

void BrokerNode::follow_during(const std::function<void()>& wait) {
  if (unsafe_stored_setting(*control_->image(), config_)) return;  // `load_partitions` reports it
  applied_.set_image(control_->image());
  if (has_foreign_producer_ids(applied_.image(), config_)) storage_.logs().expect_foreign_producer_ids();
  replication_.follow_during(storage_.logs(), observer_, wait);
}

void BrokerNode::apply_image(const ImageRef& image, const ImageChange& change) {
  if (!config_.is_broker && (change.brokers || change.all)) apply_listener_limits(*image);
  if (authorizer_ != nullptr) authorizer_->follow(*image);
  const std::lock_guard turn{metadata_turn_};
  if (!partitions_.is_loaded()) return;
  const ImageRef before = applied_.set_image(image);
  apply_settings(*image, change);
  replication_.update_throttles();
  partitions_.table().apply(*image, change);
  control_->on_partitions_changed(change);
  coordinators_.follow(*before, *image, change, partitions_.table());
  shares_.follow(*image, partitions_.table());
  links_.follow(*image);
  mirrors_.follow(*image, change, partitions_.table());
  coordinators_.verifier.follow();
  if (tiered_ != nullptr) tiered_->follow(*before, *image, change);
}

void BrokerNode::load_acls() {
  acl_loader_ = runtime::start_task(world_, "load-acls", [this] {
    if (member_.loader().wait_until_current(world_.now(), end_of_time)) authorizer_->set_loaded();
  });
}

void BrokerNode::accept_connections(ListenerKind kind) {
  if (authorizer_ != nullptr && kind == ListenerKind::controller) load_acls();
  // A broker serves clients only after it has replayed its own registration.
  if (authorizer_ != nullptr && kind == ListenerKind::broker && config_.is_broker) authorizer_->set_loaded();
  (kind == ListenerKind::broker ? broker_server_ : controller_server_)->start();
}

void BrokerNode::begin_serving() {
  storage_.start();
  world_.emit(runtime::EventName::node_started, {{"node_id", config_.node_id.value()}, {"cluster", identity_.cluster_id}});
  replication_.start();
  if (tiered_ != nullptr && partitions_.is_loaded()) tiered_->start();
}

ControllerResult<ByteBuffer> BrokerNode::serve_forwarded(ByteView request, const Principal& principal,
                                                         ByteView client_address) {
  ByteBuffer frame{request.begin(), request.end()};
  const ConnectionInfo connection{0, std::string{as_text(client_address)}, &identity_.listeners.front(), principal};
  return forwarded_.serve(connection, frame);
}

}  // namespace squall::broker
