#include "broker/control/quorum_member.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "broker/config/sasl_settings.h"
#include "broker/config/stored_settings.h"
#include "broker/control/lifecycle.h"
#include "broker/control/log_reporter.h"
#include "broker/control/replica_placements.h"
#include "broker/control/stored_metadata.h"
#include "broker/storage/lost_identity.h"
#include "broker/storage/repair_metadata.h"
#include "core/base/reached.h"
#include "core/base/saturated_duration.h"
#include "core/log/directory/inode_reserve.h"
#include "core/log/log_manager.h"
#include "core/protocol/messages/broker_heartbeat.h"
#include "core/runtime/deadline.h"
#include "core/runtime/events.h"
#include "raft/controller/controller.h"
#include "raft/controller/feature_support.h"
#include "raft/metadata/metadata_topic.h"
#include "raft/metadata/record_version.h"
#include "raft/metadata/unclean_recovery.h"
#include "raft/quorum/quorum.h"
#include "raft/shell/controller_node.h"
#include "raft/shell/metadata_loader.h"
#include "raft/shell/metadata_log.h"
#include "raft/shell/quorum_node.h"

namespace squall::broker {
namespace {

std::string log_path(const ControlPlaneSetup& state) { return raft::metadata_log_path(state.config.metadata_log_dir); }

// The identity of the directory that holds the metadata log: with the node id, the replica's (KIP-853).
Uuid directory_id(const ControlPlaneSetup& state) {
  for (const log::LogDirInfo& dir : state.storage.metadata_logs().dirs()) {
    if (dir.path == state.config.metadata_log_dir) return dir.directory_id;
  }
  return {};
}

raft::Endpoints own_endpoints(const ControlPlaneSetup& state) {
  raft::Endpoints endpoints;
  for (const ListenerState& listener : state.identity.listeners) {
    if (listener.kind != ListenerKind::controller) continue;
    endpoints.push_back({listener.config.name, listener.advertised_host, listener.advertised_port});
  }
  return endpoints;
}

// The configured voters. A node without voters and bootstrap servers is a quorum of one.
raft::VoterSet static_voters(const ControlPlaneSetup& state) {
  const BrokerConfig& config = state.config;
  std::vector<raft::Voter> voters;
  for (const QuorumVoter& voter : config.quorum_voters) {
    voters.push_back({.key = {.id = voter.id, .directory = {}},
                      .endpoints = {{config.controller_listener_name, voter.endpoint.host, voter.endpoint.port}},
                      .kraft_versions = {raft::static_voters_version, raft::dynamic_voters_version}});
  }
  if (voters.empty() && config.bootstrap_servers.empty()) {
    voters.push_back({.key = {.id = config.node_id, .directory = {}},
                      .endpoints = own_endpoints(state),
                      .kraft_versions = {raft::static_voters_version, raft::dynamic_voters_version}});
  }
  return raft::VoterSet{std::move(voters)};
}

raft::QuorumNodeOptions quorum_options(const ControlPlaneSetup& state) {
  const BrokerConfig& config = state.config;
  raft::QuorumNodeOptions options;
  if (state.observer != nullptr) options.observer = &state.observer->metadata();
  options.cluster_id = state.identity.cluster_id;
  options.listener = config.controller_listener_name;
  options.security = config.controller_security;
  options.fetch_bytes_max = static_cast<std::size_t>(config.integer("squall.quorum.fetch.max.bytes"));
  raft::QuorumConfig& quorum = options.quorum;
  quorum.local = {.id = config.node_id, .directory = directory_id(state)};
  quorum.endpoints = own_endpoints(state);
  quorum.may_vote = config.is_controller;
  options.blocks_on_disk = quorum.may_vote && !config.boolean("squall.nonblocking.requests.enable");
  options.reconnects_early = config.boolean("squall.connect.early.retry.enable");
  quorum.auto_join = config.is_controller && config.boolean("controller.quorum.auto.join.enable");
  quorum.election_timeout = config.milliseconds("controller.quorum.election.timeout.ms");
  quorum.election_stagger_max = quorum.election_timeout / 4;
  // Only the resolution of their timers separates Kafka's voters.
  if (!config.boolean("squall.election.stagger.enable")) quorum.election_stagger_max = std::chrono::milliseconds{1};
  quorum.fetch_timeout = config.milliseconds("controller.quorum.fetch.timeout.ms");
  quorum.election_backoff_max = config.milliseconds("controller.quorum.election.backoff.max.ms");
  quorum.request_timeout = config.milliseconds("controller.quorum.request.timeout.ms");
  quorum.retry_backoff = config.milliseconds("controller.quorum.retry.backoff.ms");
  // An idle fetch must return well within the fetch timeout, and within Kafka's 500 ms.
  quorum.fetch_wait_max = std::min<Duration>(std::chrono::milliseconds{500}, quorum.fetch_timeout / 4);
  for (const runtime::Endpoint& server : config.bootstrap_servers) {
    options.bootstrap_servers.push_back(server);
    quorum.bootstrap_servers.push_back(NodeId{-1 - static_cast<std::int32_t>(options.bootstrap_servers.size())});
  }
  return options;
}

raft::ControllerSettings controller_settings(const ControlPlaneSetup& state) {
  const BrokerConfig& config = state.config;
  raft::ControllerSettings settings;
  settings.node_id = config.node_id;
  settings.cluster_id = state.identity.cluster_id;
  settings.features = raft::accepted_features();
  if (config.is_broker) settings.own_broker = state.identity.incarnation;
  settings.session_timeout = config.milliseconds("broker.session.timeout.ms");
  settings.leader_imbalance_check_interval =
      saturated_duration<std::chrono::seconds>(config.integer("leader.imbalance.check.interval.seconds"));
  settings.unclean_election_interval = config.milliseconds("unclean.leader.election.interval.ms");
  settings.unclean_recovery_timeout = unclean_recovery_timeout(config);
  settings.no_op_interval = config.milliseconds("metadata.max.idle.interval.ms");
  if (*settings.no_op_interval == Duration{0}) settings.no_op_interval.reset();
  settings.migrates = config.boolean("zookeeper.metadata.migration.enable");
  settings.auto_leader_rebalance = config.boolean("auto.leader.rebalance.enable");
  return settings;
}

raft::MetadataLoaderOptions loader_options(const ControlPlaneSetup& state) {
  const BrokerConfig& config = state.config;
  raft::MetadataLoaderOptions options;
  options.on_failure = [&status = state.status](std::string reason) { status.fail(std::move(reason)); };
  options.snapshot_bytes = static_cast<std::uint64_t>(config.integer("metadata.log.max.record.bytes.between.snapshots"));
  options.snapshot_interval = config.milliseconds("metadata.log.max.snapshot.interval.ms");
  options.retention.bytes = static_cast<std::uint64_t>(config.integer("metadata.max.retention.bytes"));
  options.retention.ms = config.integer("metadata.max.retention.ms");
  options.scrub_interval = config.milliseconds("squall.log.scrub.interval.ms");
  options.scrub_bytes_per_second = config.integer("squall.log.scrub.bytes.per.second");
  return options;
}

std::unexpected<StartError> metadata_log_error(const std::string& message) {
  // A failed disk call says nothing about the data, which an operator might otherwise discard.
  if (raft::reports_disk_failure(message)) return cannot_start(ExitCode::storage_failed, message);
  return std::unexpected(StartError{
      .code = ExitCode::corrupt_metadata, .message = message, .is_corrupt_metadata_log = raft::reports_corruption(message)});
}

// A voter may have acknowledged what it synced. Without those records it could help to elect a leader that lacks committed
// ones. An observer just fetches them again.
std::expected<void, StartError> check_nothing_lost(const ControlPlaneSetup& state, const log::TopicPartition& name,
                                                   Offset end) {
  const auto lost = state.storage.metadata_logs().lost_below(name);
  if (!state.config.is_controller || !lost || *lost <= end) return {};
  return metadata_log_error(
      fmt::format("{}: the metadata log ends at offset {}, but this voter had synced it up to {}; restore the "
                  "directory from a backup, or see `squall-broker repair-metadata --help`",
                  log_path(state), end, *lost));
}

bool has_repair_marker(const ControlPlaneSetup& state) {
  return state.world.open(fmt::format("{}/{}", log_path(state), raft::repair_marker_name), runtime::OpenMode::read).has_value();
}

// The node keeps running, because a leader that has just removed itself from the voters can still complete the repair.
void warn_if_sole_voter_awaits_repair(const ControlPlaneSetup& state, const raft::Restored& restored) {
  const raft::VoterSet& voters = *restored.voters.sets.last().value;
  if (!restored.is_repairing || voters.size() != 1 || voters.find(state.config.node_id) == nullptr) return;
  const std::string remedy = fmt::format(
      "this node is the only voter, and does not lead while {}/{} exists; stop it and restore the directory from a backup, or "
      "delete that file to continue with metadata that may be incomplete",
      log_path(state), raft::repair_marker_name);
  state.world.emit(runtime::EventName::log_damaged, {{"partition", raft::metadata_log_name},
                                                     {"from", restored.log.end().value()},
                                                     {"to", restored.log.end().value()},
                                                     {"reason", "end-missing"},
                                                     {"remedy", remedy}});
}

// Topic logs without a metadata log indicate a lost directory, never a new cluster. So the controller must not vote or lead
// with its empty log. If topic logs share a directory that never had a metadata log, the settings may be wrong, and the
// operator decides.
std::expected<void, StartError> check_empty_metadata_log(const ControlPlaneSetup& state, bool had_records) {
  const BrokerConfig& config = state.config;
  const bool is_new_disk = stored_partitions(state.world, config.metadata_log_dir).empty();
  std::string_view remedy = "no other node can replace it";
  if (can_repair_metadata(config)) {
    remedy = "`squall-broker repair-metadata` fetches it from the other voters, and keeps the topic logs";
  } else if (config.quorum_voters.size() == 2) {
    remedy = "a quorum of two voters cannot repair it";
  } else if (config.quorum_voters.empty() && !config.bootstrap_servers.empty()) {
    const std::string path = fmt::format("{}/{}", log_path(state), raft::snapshot_file_name(raft::bootstrap_snapshot));
    const auto head = raft::read_snapshot_file(state.world, path, raft::bootstrap_snapshot.epoch, {});
    // It joins as an observer. An unreadable snapshot fails the start later.
    if (is_new_disk && (!head || !head->voters)) return {};
    remedy =
        "to fetch it from other voters and keep the topic logs, format a new metadata.log.dir with --no-initial-controllers, "
        "and replace the voter";
  }
  return std::unexpected(
      StartError{.code = ExitCode::corrupt_metadata,
                 .message = fmt::format("{}: the metadata is gone, but topic logs exist; mount its disk, restore the directory "
                                        "from a backup, or set zookeeper.connect if the metadata is in ZooKeeper; {}",
                                        log_path(state), remedy),
                 .is_corrupt_metadata_log = is_new_disk || had_records});
}

std::expected<std::shared_ptr<log::Log>, StartError> open_log(const ControlPlaneSetup& state) {
  const log::TopicPartition name{std::string{raft::metadata_topic_name}, PartitionIndex{0}};
  if (state.storage.metadata_logs().find(name) == nullptr) {
    if (auto whole = check_nothing_lost(state, name, Offset{0}); !whole) return std::unexpected(whole.error());
  }
  auto opened = state.storage.metadata_logs().create_log(name, metadata_topic_id, log::PartitionAge::known,
                                                         state.config.metadata_log_dir);
  // A log whose directory failed during the load looks empty.
  if (opened && (*opened)->is_offline() && !(*opened)->quarantined()) {
    return cannot_start(ExitCode::storage_failed,
                        fmt::format("{}: the directory of the metadata log has failed; check the disk and restart the node",
                                    state.config.metadata_log_dir));
  }
  if (!opened) {
    return cannot_start(ExitCode::storage_failed,
                        fmt::format("{}: cannot open the metadata log: {}; check the disk and restart the node",
                                    state.config.metadata_log_dir, log::to_string(opened.error())));
  }
  if ((*opened)->path() != log_path(state)) {
    return cannot_start(ExitCode::corrupt_metadata,
                        fmt::format("{}: the metadata log is here, and not in {}; restore the original order of log.dirs, "
                                    "or set metadata.log.dir to its directory",
                                    (*opened)->path(), state.config.metadata_log_dir));
  }
  const bool others =
      state.storage.logs().has_skipped_logs() || state.storage.logs().unopened_count() > 0 ||
      std::ranges::any_of(state.storage.logs().logs(), [&](const auto& held) { return held->partition() != name; });
  const bool empty = (*opened)->log_end_offset() == Offset{0} && !(*opened)->quarantined();
  if (state.config.is_controller && empty && others && !has_repair_marker(state)) {
    const bool had_records = state.storage.metadata_logs().lost_below(name).has_value();
    if (auto checked = check_empty_metadata_log(state, had_records); !checked) return std::unexpected(checked.error());
  }
  return std::move(*opened);
}

auto cordoned_directory_ids(const BrokerConfig& config, const log::LogManager& logs) {
  std::map<std::string, Uuid> ids;
  for (const log::LogDirInfo& dir : logs.dirs()) {
    if (dir.online) ids[dir.path] = dir.directory_id;
  }
  return [&config, ids](const raft::MetadataImage& image) {
    std::vector<Uuid> cordoned;
    for (const std::string& path : cordoned_log_dirs(image, config)) {
      if (ids.contains(path)) cordoned.push_back(ids.at(path));
    }
    return cordoned;
  };
}

LifecycleOptions lifecycle_options(const ControlPlaneSetup& state) {
  const BrokerConfig& config = state.config;
  log::LogManager& logs = state.storage.logs();
  LifecycleOptions options;
  options.node_id = config.node_id;
  options.cluster_id = state.identity.cluster_id;
  options.incarnation = state.identity.incarnation;
  options.features = raft::supported_features();
  if (!config.uses_znodes() && unclean_recovery_timeout(config) > Duration{0}) {
    options.features[std::string{raft::unclean_recovery_feature}] = {.min = 0, .max = 1};
  }
  options.rack = config.rack;
  if (logs.was_clean_shutdown()) options.previous_epoch = logs.previous_broker_epoch();
  for (const log::LogDirInfo& dir : logs.dirs()) {
    if (dir.online) options.log_dirs.push_back(dir.directory_id);
  }
  for (const ListenerState& listener : state.identity.listeners) {
    if (listener.kind != ListenerKind::broker) continue;
    options.listeners.push_back(
        {listener.config.name, listener.advertised_host, listener.advertised_port, wire_id(listener.config.protocol)});
  }
  // A broker that lacks a directory must leave the ELR, although the other directories have their clean-shutdown markers.
  if (logs.was_clean_shutdown() &&
      !missing_directories(read_placement_file(state.world, config.metadata_log_dir), logs).empty()) {
    options.previous_epoch = LifecycleOptions{}.previous_epoch;
  }
  options.heartbeat_interval = config.milliseconds("broker.heartbeat.interval.ms");
  options.session_timeout = config.milliseconds("broker.session.timeout.ms");
  options.has_heartbeat_grace = config.boolean("squall.heartbeat.grace.enable");
  options.dir_failure_timeout = config.milliseconds("log.dir.failure.timeout.ms");
  options.registration_timeout = config.milliseconds("initial.broker.registration.timeout.ms");
  options.cordoned_dirs = cordoned_directory_ids(config, logs);
  options.migrates = config.uses_znodes();
  // A broker in ZooKeeper mode keeps running while the quorum does not exist yet.
  if (options.migrates) options.registration_timeout = std::chrono::years{1};
  options.on_failure = [&status = state.status](std::string reason) { status.fail(std::move(reason), ExitCode::not_admitted); };
  return options;
}

}  // namespace

struct QuorumMember::Parts {
  LogReporter log_reporter;
  std::unique_ptr<raft::MetadataLog> log;
  std::unique_ptr<raft::QuorumNode> quorum;
  std::unique_ptr<raft::ControllerNode> controller;  // null: not a controller
  std::unique_ptr<raft::MetadataLoader> loader;
  std::unique_ptr<ControllerExtension> extension;  // null: none
};

QuorumMember::QuorumMember(const ControlPlaneSetup& setup, MakeExtension make_extension)
    : setup_{setup},
      make_extension_{std::move(make_extension)},
      schema_{setup.config},
      directories_{setup.world, setup.config.node_id, setup.status, setup.storage, setup.partitions} {}

QuorumMember::~QuorumMember() = default;

const raft::MetadataLog& QuorumMember::log() const { return *parts_->log; }
raft::QuorumNode& QuorumMember::quorum() const { return *parts_->quorum; }
raft::MetadataLoader& QuorumMember::loader() const { return *parts_->loader; }
raft::ControllerNode* QuorumMember::controller() const { return parts_->controller.get(); }
ImageRef QuorumMember::credential_image() const {
  if (stored_image_) return stored_image_;
  return is_open() ? loader().image() : nullptr;
}
std::int64_t QuorumMember::broker_epoch() const { return lifecycle_ ? lifecycle_->broker_epoch() : -1; }

std::expected<void, StartError> QuorumMember::open_metadata_log(Parts& parts) {
  auto opened = open_log(setup_);
  if (!opened) return std::unexpected(opened.error());
  auto metadata_log = raft::MetadataLog::open(setup_.world, std::move(*opened),
                                              {.dir = log_path(setup_), .static_voters = static_voters(setup_)});
  if (!metadata_log) return metadata_log_error(metadata_log.error());
  const log::TopicPartition name{std::string{raft::metadata_topic_name}, PartitionIndex{0}};
  if (auto whole = check_nothing_lost(setup_, name, (*metadata_log)->log_end()); !whole) return whole;
  setup_.storage.metadata_logs().retain_damage([&](const log::TopicPartition& other) { return other != name; });
  parts.log = std::move(*metadata_log);
  return {};
}

std::expected<ImageRef, StartError> QuorumMember::read_stored_metadata() {
  Parts parts;
  if (auto opened = open_metadata_log(parts); !opened) return std::unexpected(opened.error());
  std::expected<raft::Records, StartError> bootstrap;
  if (setup_.config.is_controller) bootstrap = load_bootstrap_records(setup_.world, setup_.config, *parts.log);
  if (!bootstrap) return std::unexpected(bootstrap.error());
  return replay_stored_metadata(setup_.config, *parts.log, *bootstrap);
}

void QuorumMember::warn_of_tolerated_features(const raft::MetadataImage& image) {
  raft::SupportedFeatures tolerated = raft::tolerated_features(image);
  for (const auto& [name, levels] : tolerated) {
    if (tolerated_features_.contains(name)) continue;
    setup_.world.emit(runtime::EventName::feature_not_implemented,
                      {{"feature", name}, {"finalized", std::int64_t{levels.max}}});
  }
  tolerated_features_ = std::move(tolerated);
}

std::expected<void, StartError> QuorumMember::open(OnImage on_image) {
  auto parts = std::make_unique<Parts>();
  if (auto opened = open_metadata_log(*parts); !opened) return opened;

  raft::QuorumNodeOptions for_quorum = quorum_options(setup_);
  for_quorum.on_failure = [this](std::string reason) {
    const bool stranger = is_open() && quorum().core().is_stranger();
    setup_.status.fail(std::move(reason), stranger ? ExitCode::not_admitted : ExitCode::storage_failed);
  };
  parts->quorum = std::make_unique<raft::QuorumNode>(setup_.world, *parts->log, std::move(for_quorum));
  if (setup_.config.is_controller) {
    if (auto done = open_controller(*parts); !done) return done;
  }

  raft::MetadataLoaderOptions for_loader = loader_options(setup_);
  for_loader.on_image = [this, apply = std::move(on_image)](const ImageRef& image, const ImageChange& change) {
    warn_of_tolerated_features(*image);
    apply(image, change);
    // The leader may have truncated what was stored.
    if (stored_image_ && !image->features.empty() &&
        image->end_offset >= std::min(stored_image_->end_offset, log().log_end())) {
      stored_image_.reset();
    }
    if (parts_->extension) parts_->extension->published(image, change);
    if (lifecycle_) lifecycle_->metadata_changed(*image);
    if (lifecycle_ && (change.all || !change.topics.empty()) &&
        parts_->log_reporter.partitions_changed(*image, setup_.config.node_id)) {
      lifecycle_->heartbeat_now();
    }
    // While `apply` waited, the reporter may have compared these topics with the previous image. Nothing waits after this.
    directories_.metadata_changed(change);
  };
  parts->loader = std::make_unique<raft::MetadataLoader>(setup_.world, *parts->quorum, std::move(for_loader));
  if (parts->controller && make_extension_) parts->extension = make_extension_(*parts->controller, *parts->loader);
  parts_ = std::move(parts);

  const Duration request_timeout = setup_.config.milliseconds("request.timeout.ms");
  // A heartbeat that got stuck must leave time for another one within the session (KAFKA-14392).
  const Duration heartbeat_timeout = setup_.config.boolean("squall.heartbeat.grace.enable")
                                         ? setup_.config.milliseconds("broker.session.timeout.ms") / 2
                                         : setup_.config.milliseconds("broker.heartbeat.interval.ms");
  client_channel_ = open_channel(request_timeout);
  lifecycle_channel_ = open_channel(std::min(request_timeout, heartbeat_timeout));
  replication_channel_ = open_channel(request_timeout);
  return {};
}

std::expected<void, StartError> QuorumMember::open_controller(Parts& parts) {
  warn_if_sole_voter_awaits_repair(setup_, parts.log->restored());
  auto bootstrap = load_bootstrap_records(setup_.world, setup_.config, *parts.log);
  if (!bootstrap) return std::unexpected(bootstrap.error());
  if (controllers_use_scram(setup_.config)) {
    auto stored = replay_stored_metadata(setup_.config, *parts.log, *bootstrap);
    if (!stored) return std::unexpected(stored.error());
    stored_image_ = *std::move(stored);
  }
  raft::ControllerNodeOptions options;
  options.settings = controller_settings(setup_);
  options.has_pause_grace = setup_.config.boolean("squall.pause.grace.enable");
  options.bootstrap = std::move(*bootstrap);
  options.on_failure = [this](std::string reason) { setup_.status.fail(std::move(reason)); };
  options.on_active = [this] { on_controller_active(); };
  parts.controller = std::make_unique<raft::ControllerNode>(setup_.world, *parts.quorum, schema_, std::move(options));
  return {};
}

void QuorumMember::on_controller_active() {
  if (parts_->extension) parts_->extension->became_active(quorum().core().epoch(), controller()->core().image()->end_offset);
  for (ControllerChannel* const channel : {client_channel_.get(), lifecycle_channel_.get(), replication_channel_.get()}) {
    if (channel != nullptr) channel->retry_now();
  }
}

// The channel closes its connection when a request exceeds `request_timeout`.
std::unique_ptr<ControllerChannel> QuorumMember::open_channel(Duration request_timeout) {
  ControllerChannelOptions options;
  options.connection.client_id = fmt::format("broker-{}", setup_.config.node_id);
  options.connection.request_timeout = request_timeout;
  if (!setup_.config.boolean("squall.connect.early.retry.enable")) options.connection.handshake_timeout = request_timeout;
  options.connection.security = setup_.config.controller_security;
  options.connection.expected.cluster_id = setup_.config.cluster_id;
  options.serve = [this](ByteView request, const Principal& principal, ByteView client_address, Instant) {
    return setup_.host.serve_forwarded(request, principal, client_address);
  };
  if (NodeObserver* const observer = setup_.observer) {
    options.on_forward_unanswered = [observer] { observer->forward_unanswered(); };
  }
  auto channel = std::make_unique<ControllerChannel>(setup_.world, quorum(), controller(), std::move(options));
  channel->start();
  return channel;
}

void QuorumMember::open_lifecycle() {
  LifecycleSurroundings surroundings = LifecycleSurroundings::of(*lifecycle_channel_, loader());
  if (NodeObserver* const observer = setup_.observer) {
    const auto observed = [observer](auto send) {
      return [observer, send = std::move(send)](const auto& request, Instant deadline) {
        observer->sending(request);
        return send(request, deadline);
      };
    };
    surroundings.register_broker = observed(surroundings.register_broker);
    surroundings.heartbeat = observed(surroundings.heartbeat);
  }
  surroundings.heartbeat = [this, send = std::move(surroundings.heartbeat)](protocol::BrokerHeartbeatRequest request,
                                                                            Instant deadline) {
    LogReporter& reporter = parts_->log_reporter;
    const bool serves = !request.want_fence && !request.want_shut_down && setup_.partitions.is_loaded();
    if (serves) reporter.add_logs(*loader().image(), setup_.partitions.table(), request);
    auto response = send(request, deadline);
    if (response && response->error_code == 0 && reporter.heartbeat_succeeded(request, *response)) lifecycle_->heartbeat_now();
    return response;
  };
  LifecycleOptions options = lifecycle_options(setup_);
  options.on_failure = [this, not_admitted = std::move(options.on_failure)](std::string reason) {
    if (!quorum().disk_is_full()) return not_admitted(std::move(reason));
    const std::string& dir = setup_.config.metadata_log_dir;
    const auto is_scarce_here = [&](const log::LogDirInfo& one) { return one.path == dir && one.are_inodes_scarce; };
    const bool are_inodes_scarce = std::ranges::any_of(setup_.storage.metadata_logs().dirs(), is_scarce_here);
    setup_.status.fail(fmt::format("{}: the disk is full, so the node cannot join its cluster; {}", dir,
                                   log::full_disk_remedy(are_inodes_scarce)));
  };
  lifecycle_ = std::make_unique<BrokerLifecycle>(setup_.world, std::move(surroundings), std::move(options));
  directories_.attach(loader(), *lifecycle_, *client_channel_);
  // `lifecycle_options` waits for the disk. A stop or a failure up to here found no lifecycle to end.
  if (setup_.status.is_stop_requested() || setup_.status.failure()) {
    reached<"regression: a start is aborted before its lifecycle exists">();
    lifecycle_->abandon();
  }
}

void QuorumMember::start() {
  quorum().start();
  if (parts_->extension) parts_->extension->start();
  if (parts_->controller) parts_->controller->start();
  loader().start();
}

void QuorumMember::abort_start() {
  if (lifecycle_channel_) lifecycle_channel_->stop();
  stop_lifecycle();
}

void QuorumMember::on_node_failed() {
  if (!setup_.status.is_starting()) return;
  if (lifecycle_channel_) lifecycle_channel_->stop();
  if (lifecycle_) lifecycle_->abandon();
}

void QuorumMember::cancel_client_requests() {
  if (client_channel_) client_channel_->stop();
}

void QuorumMember::stop_lifecycle() {
  if (lifecycle_) lifecycle_->stop();
}

void QuorumMember::stop_channels() {
  for (ControllerChannel* const channel : {client_channel_.get(), lifecycle_channel_.get(), replication_channel_.get()}) {
    if (channel != nullptr) channel->stop();
  }
  directories_.wait();
}

void QuorumMember::stop(Duration grace) {
  if (!is_open()) return;
  if (parts_->extension) parts_->extension->begin_stop(grace);
  loader().stop();
  if (parts_->controller) parts_->controller->stop();
  if (setup_.status.failure() && !setup_.config.boolean("squall.resign.on.failure.enable")) quorum().halt();
  quorum().stop(grace);  // hands over first, so that another node leads during the next wait
  if (parts_->extension) parts_->extension->stop(grace);
}

}  // namespace squall::broker
