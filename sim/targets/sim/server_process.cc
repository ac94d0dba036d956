#include "sim/targets/sim/server_process.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "broker/network/request_context.h"
#include "broker/partition/partition.h"
#include "broker/run_node.h"
#include "broker/storage/format.h"
#include "broker/storage/repair_metadata.h"
#include "core/log/damage/damage.h"
#include "core/runtime/deadline.h"
#include "core/runtime/task.h"
#include "raft/metadata/metadata_image.h"
#include "raft/quorum/voter_set.h"
#include "sim/scenario/plan/node_config.h"
#include "sim/scenario/plan/security.h"
#include "sim/scenario/plan/token_keys.h"
#include "sim/targets/sim/observers/server_observer.h"
#include "sim/targets/sim/request_faults.h"
#include "sim/world/simulation.h"

namespace squall::scenarios {
namespace {

bool write_key_store(runtime::World& world, std::string_view text, std::string_view location = server_key_store_path) {
  const std::string path{location};
  const auto file = world.open(path + ".new", runtime::OpenMode::create);
  return file && (*file)->truncate(0) && runtime::pwrite_all(**file, as_bytes(text), 0) && (*file)->sync() &&
         world.rename(path + ".new", path);
}

// Keeps a server's key store file up to date, as a certificate manager on its machine would.
// May wait. Writes the file, and starts a fiber that rewrites it whenever the harness changes the certificate's expiry.
runtime::Task<void> start_key_store_writer(const ProcessListener& harness, const ServerPlan& server, sim::Node& node,
                                           runtime::World& world) {
  while (!write_key_store(world, server_key_store(server))) runtime::sleep_for(world, key_store_check_interval);
  return runtime::start_task(world, "key-store", [&harness, &server, &node, &world] {
    for (std::optional<Instant> written;; runtime::sleep_for(world, key_store_check_interval / 2)) {
      const std::optional<Instant> wanted = harness.certificate_expiry(node.index());
      if (wanted == written) continue;
      const WallTime expires =
          wanted ? world.wall_now() + std::chrono::floor<std::chrono::milliseconds>(*wanted - node.simulation().now())
                 : WallTime::max();
      if (write_key_store(world, server_key_store(server, expires))) written = wanted;
    }
  });
}

// With a dynamic quorum, the initial voters are formatted with known directory ids. Other controllers are added later.
broker::FormatOptions format_options(const Plan& plan, const ServerPlan& server, const std::string& cluster_id, bool again) {
  broker::FormatOptions options{.cluster_id = cluster_id, .ignore_formatted = true};
  if (plan.transaction_version) options.features.emplace("transaction.version", *plan.transaction_version);
  if (!plan.dynamic_voters || !server.is_controller) return options;
  const auto voters = plan.first_voters();
  if (again || std::ranges::find(voters, &server) == voters.end()) {
    options.first_voters = broker::FirstVoters::none;
    return options;
  }
  options.first_voters = broker::FirstVoters::named;
  for (const ServerPlan* voter : voters) {
    const Uuid directory{0x53'5155'414c'4c4d, static_cast<std::uint64_t>(voter->id.value())};
    options.initial_controllers += fmt::format("{}{}@{}:{}:{}", options.initial_controllers.empty() ? "" : ",",
                                               voter->id.value(), voter->name, controller_port, directory.to_string());
  }
  return options;
}

class BrokerInspector final : public ServerInspector {
 public:
  BrokerInspector(const ProcessListener& listener, const broker::Broker& broker, NodeId id)
      : listener_{listener}, broker_{broker}, id_{id} {}
  [[nodiscard]] LeaderEpoch quorum_epoch() const override { return standing().epoch; }
  // In ZooKeeper mode each node knows only whether it is the controller itself.
  [[nodiscard]] NodeId quorum_leader() const override {
    const broker::Broker::Standing known = standing();
    return known.is_active_controller ? id_ : known.leader;
  }
  [[nodiscard]] std::vector<VoterView> voters() const override {
    std::vector<VoterView> list;
    const auto voters = broker_.voters();
    if (voters == nullptr) return list;
    for (const raft::Voter& voter : voters->voters()) list.push_back({voter.key.id, voter.key.directory});
    return list;
  }
  [[nodiscard]] VoterView self() const override { return {broker_.config().node_id, broker_.metadata_directory()}; }
  [[nodiscard]] Offset metadata_end() const override {
    const auto image = broker_.image();
    return image == nullptr ? no_offset : image->end_offset;
  }
  [[nodiscard]] std::optional<Offset> written_end() const override {
    const broker::Broker::Standing known = standing();
    return known.is_active_controller ? std::optional{known.log_end} : std::nullopt;
  }
  [[nodiscard]] std::optional<PartitionView> partition(std::string_view topic, std::int32_t index) const override {
    const auto image = broker_.image();
    const auto found = image == nullptr ? nullptr : image->find(topic);
    const raft::PartitionImage* partition = found == nullptr ? nullptr : found->partition(index);
    if (partition == nullptr) return std::nullopt;
    return PartitionView{.leader = partition->leader,
                         .replicas = nodes(partition->replicas),
                         .in_sync = nodes(partition->in_sync_replicas),
                         .eligible = nodes(partition->eligible_leader_replicas()),
                         .leader_epoch = partition->leader_epoch,
                         .recovering = partition->recovery == raft::LeaderRecovery::recovering,
                         .partition_epoch = partition->partition_epoch};
  }
  [[nodiscard]] std::shared_ptr<const void> topic_version(std::string_view topic) const override {
    const auto image = broker_.image();
    return image == nullptr ? nullptr : image->find(topic);
  }
  [[nodiscard]] bool leads(const PartitionView& partition) const override { return partition.leader == id_; }
  [[nodiscard]] bool has_replica(const PartitionView& partition) const override {
    return std::ranges::count(partition.replicas, id_) > 0;
  }
  [[nodiscard]] std::optional<LeaderEpoch> epoch_led(std::string_view topic, std::int32_t index) const override {
    for (const auto& replica : broker_.replicas()) {
      if (replica.leads && replica.partition == index && replica.topic == topic) return replica.leader_epoch;
    }
    return std::nullopt;
  }

  [[nodiscard]] bool uses_znodes() const override { return broker_.config().uses_znodes(); }
  [[nodiscard]] std::shared_ptr<const raft::MetadataImage> image() const override { return broker_.image(); }
  [[nodiscard]] std::optional<QuorumStatus> quorum() const override {
    const auto known = broker_.standing();
    if (!known) return std::nullopt;
    return QuorumStatus{.epoch = known->epoch,
                        .leader = known->leader,
                        .is_active_controller = known->is_active_controller,
                        .log_start = known->log_start,
                        .committed = known->committed,
                        .high_watermark = known->high_watermark,
                        .log_end = known->log_end};
  }
  [[nodiscard]] LeaderEpoch metadata_epoch_before(Offset offset) const override {
    return broker_.metadata_epoch_before(offset);
  }
  [[nodiscard]] std::string metadata_log_path() const override { return broker_.metadata_log_path(); }
  [[nodiscard]] std::vector<ReplicaStatus> replicas() const override {
    std::vector<ReplicaStatus> list;
    for (auto& replica : broker_.replicas()) {
      const broker::Partition* const partition = broker_.partition(replica.topic, replica.partition);
      const bool is_open = partition != nullptr && partition->online();
      list.push_back({.topic = std::move(replica.topic),
                      .partition = replica.partition,
                      .leads = replica.leads,
                      .leader_epoch = replica.leader_epoch,
                      .log_start = replica.log_start,
                      .high_watermark = replica.high_watermark,
                      .log_end = replica.log_end,
                      .path = std::move(replica.path),
                      .local_start = is_open ? partition->log().local_log_start_offset() : replica.log_start,
                      .awaits_repair = is_open && log::damage_of(partition->log()).has_value(),
                      .is_coordinator_loading = is_open && replica.leads && partition->is_coordinator_loading()});
    }
    return list;
  }
  [[nodiscard]] std::optional<LogExtent> log_extent(std::string_view topic, std::int32_t index) const override {
    const broker::Partition* const partition = broker_.partition(topic, index);
    if (partition == nullptr || !partition->online()) return std::nullopt;
    const log::Log& log = partition->log();
    return LogExtent{log.log_start_offset(),      log.local_log_start_offset(),
                     log.log_end_offset(),        static_cast<std::int64_t>(log.size_bytes()),
                     partition->high_watermark(), log.last_stable_offset(),
                     partition->leads()};
  }
  [[nodiscard]] std::vector<EpochBoundary> leader_epochs(std::string_view topic, std::int32_t index) const override {
    const broker::Partition* const partition = broker_.partition(topic, index);
    if (partition == nullptr || !partition->online()) return {};
    std::vector<EpochBoundary> epochs;
    for (const auto& [epoch, start] : partition->log().leader_epochs()) epochs.push_back({epoch, start});
    return epochs;
  }
  [[nodiscard]] bool is_loading_logs() const override { return broker_.is_loading_logs(); }
  [[nodiscard]] ProducerStateSize producer_state() const override {
    constexpr std::int64_t entry_bytes = sizeof(log::ProducerEntry) + 48;  // with its key, tree node and allocation header
    ProducerStateSize size;
    for (const auto& replica : broker_.replicas()) {
      const broker::Partition* const partition = broker_.partition(replica.topic, replica.partition);
      if (partition == nullptr || !partition->online()) continue;
      ++size.replicas;
      size.entries += std::ssize(partition->log().producers().producers());
    }
    size.bytes = size.entries * entry_bytes;
    return size;
  }

 private:
  // A migrating cluster has controllers of both kinds. Only the kind that is in control counts.
  [[nodiscard]] broker::Broker::Standing standing() const {
    if (broker_.config().uses_znodes() != listener_.controller_is_in_zookeeper()) return {};
    return broker_.standing().value_or(broker::Broker::Standing{});
  }
  static std::vector<NodeId> nodes(const raft::NodeList& list) {
    std::vector<NodeId> ids;
    for (const std::int32_t id : list.ids()) ids.emplace_back(id);
    return ids;
  }
  const ProcessListener& listener_;
  const broker::Broker& broker_;
  NodeId id_;
};

class ServerProcess final : public broker::NodeHost {
 public:
  ServerProcess(const TargetSetup& setup, SimulatedServer& server, sim::Node& node, runtime::World& world)
      : setup_{setup}, server_{server}, node_{node}, world_{world}, launch_{setup.processes.launching(node.index())} {}

  void serve() {
    node_.set_stop_handler([this] { request_stop(); });
    if (const Duration time = setup_.scenario.cluster.limits.start_time; time > Duration{} && node_.incarnation() > 1) {
      stop_waiter_ = world_.current_fiber();
      for (const Instant end = world_.now() + time; world_.now() < end && !stop_requested_;) (void)world_.park_until(end);
      stop_waiter_.reset();
    }
    (void)broker::run_node(world_, *launch_.config, *this);  // `failed` has reported the error
    setup_.processes.stopped_serving(node_.index());
  }

 private:
  void wait_for_stop() override {
    stop_waiter_ = world_.current_fiber();
    while (!stop_requested_) world_.park();
    stop_waiter_.reset();
  }
  void request_stop() override {
    stop_requested_ = true;
    if (stop_waiter_) world_.unpark(*stop_waiter_);
  }

  broker::NodeObserver* observer() override { return server_.observer; }
  void attach(broker::Broker& broker) override {
    server_.inspector = &inspector_.emplace(setup_.processes, broker, server_.plan->id);
    broker.intercept_requests([this](broker::RequestContext& context, const broker::ApiHandler& handler) {
      const broker::Disposition disposition = server_.request_faults->handle(node_, context, handler);
      if (sim::Simulation& simulation = node_.simulation(); context.throttle > Duration{})
        node_.usage().note_throttle(simulation.scheduler().work().peer, simulation.now() + context.throttle);
      return disposition;
    });
    if (setup_.observe_groups) broker.observe_groups(setup_.observe_groups(node_.index()));
    if (server_.observer != nullptr) server_.observer->process_started(broker);
  }
  // The node recovers from an error in its dry run. A fault that ended there would never reach the start that it is meant for.
  void set_dry_run(bool is_running) override {
    for (const auto& disk : node_.disks()) disk->defer_last_errors(is_running);
  }
  void detach() override {
    server_.inspector = nullptr;
    if (server_.observer != nullptr) server_.observer->process_ended();
  }

  void started() override {
    has_started_ = true;
    setup_.processes.started_serving(node_.index());
  }
  void failed(const broker::StartError& error) override {
    ProcessListener& listener = setup_.processes;
    listener.stopped_serving(node_.index());
    if (stop_requested_) return;
    if (has_started_) return listener.fatal_error(node_.index(), error.message);
    const bool is_corrupt = error.code == ExitCode::corrupt_metadata;
    if (is_corrupt) server_.ran_repair = false;
    listener.start_failed(node_.index(), error.message, is_corrupt);
  }

  // An operator formats a node before its first start. A single node and a ZooKeeper-mode broker format themselves.
  std::expected<void, broker::StartError> before_start() override {
    while (verifies_tokens(setup_.plan) && !write_key_store(world_, token_key_set, token_key_set_path))
      runtime::sleep_for(world_, key_store_check_interval);
    if (replaces_certificates(setup_.plan)) {
      key_store_writer_ = start_key_store_writer(setup_.processes, *server_.plan, node_, world_);
    }
    if (launch_.config->uses_znodes()) server_.formatted = true;
    if ((setup_.plan.is_cluster() || setup_.plan.transaction_version) && !server_.formatted) {
      const auto options = format_options(setup_.plan, *server_.plan, launch_.cluster_id, server_.ever_formatted);
      if (auto done = broker::format_node(world_, *launch_.config, options); !done) return std::unexpected(done.error());
      server_.formatted = server_.ever_formatted = true;
    }
    // A second repair would discard the log that the node has fetched since the first.
    if (launch_.repairs_metadata && !server_.ran_repair) {
      // If the quorum has become dynamic, the start is refused again and the operator replaces the disks.
      const auto done = broker::repair_metadata(world_, *launch_.config);
      if (!done && done.error().code != ExitCode::bad_usage) return std::unexpected(done.error());
      server_.ran_repair = true;
    }
    return {};
  }

  const TargetSetup& setup_;
  SimulatedServer& server_;
  sim::Node& node_;
  runtime::World& world_;
  ServerLaunch launch_;
  std::optional<runtime::FiberId> stop_waiter_;
  bool stop_requested_ = false;
  bool has_started_ = false;
  runtime::Task<void> key_store_writer_;
  std::optional<BrokerInspector> inspector_;
};

}  // namespace

void run_server_process(const TargetSetup& setup, SimulatedServer& server, sim::Node& node, runtime::World& world) {
  server.commands = std::make_shared<bool>();
  ServerProcess{setup, server, node, world}.serve();
  // Their fibers and files would count as leaks of the server.
  while (server.commands.use_count() > 1) world.sleep_until(world.now() + std::chrono::milliseconds{10});
}

}  // namespace squall::scenarios
