#include "broker/zk_mode/migration_driver.h"

#include <algorithm>

#include "broker/config/sasl_settings.h"
#include "broker/zk_mode/loss_znodes.h"
#include "core/runtime/deadline.h"
#include "core/runtime/events.h"
#include "raft/controller/controller.h"
#include "raft/metadata/metadata_topic.h"
#include "raft/shell/controller_node.h"
#include "raft/shell/metadata_loader.h"

namespace squall::broker {
namespace {

constexpr Duration copy_patience = std::chrono::seconds{30};
constexpr Duration between_images = std::chrono::milliseconds{500};  // when there come none by themselves
// The core retries failed steps at the next image, and an idle quorum may publish none (metadata.max.idle.interval.ms).
constexpr Duration image_repeat_interval = std::chrono::seconds{1};

MigrationSettings migration_settings(const BrokerConfig& config) {
  return {.node_id = config.node_id,
          .listener = listener_to_brokers(config),
          .in_flight_max = static_cast<std::size_t>(config.integer("zookeeper.max.in.flight.requests"))};
}

}  // namespace

MigrationDriver::MigrationDriver(runtime::World& world, const BrokerConfig& config, const NodeStatus& status,
                                 raft::ControllerNode& controller, raft::MetadataLoader& loader)
    : world_{world},
      config_{config},
      status_{status},
      controller_{controller},
      loader_{loader},
      gate_{world},
      news_{world},
      core_{migration_settings(config)},
      link_{world, link_options()},
      keeper_{world, session_options()} {}

MigrationDriver::~MigrationDriver() = default;

// Every fiber of the driver holds the node, and is waited for by `stop`.
std::shared_ptr<void> MigrationDriver::life() {
  struct Life {
    std::shared_ptr<void> node;
    runtime::Gate::Inside inside;
  };
  auto inside = gate_.enter();
  return inside ? std::make_shared<Life>(Life{status_.keep_alive(), std::move(*inside)}) : nullptr;
}

// Nothing follows from what brokers answer: they are told what is decided, and ask the quorum themselves.
CoreLink::Options MigrationDriver::link_options() {
  return {.node_id = config_.node_id,
          .listener = migration_settings(config_).listener,
          .life = [this] { return life(); },
          .on_znode = [this](zookeeper::ZnodeAnswered answer) { post(std::move(answer)); },
          .on_broker = [](const zookeeper::BrokerAnswered&) {},
          .security = config_.inter_broker_security,
          .cluster_id = config_.cluster_id};
}

SessionKeeper::Options MigrationDriver::session_options() {
  SessionKeeper::Options options;
  options.session = session_options_of(config_);
  options.life = [this] { return life(); };
  options.on_opened = [this](CoreLink::SessionRef session) { post(CoreLink::Opened{std::move(session)}); };
  options.on_watch = [this](zookeeper::WatchFired event) { post(std::move(event)); };
  options.on_expired = [this] { post(zookeeper::SessionExpired{}); };
  return options;
}

void MigrationDriver::start() {
  keeper_.keep_open();
  if (auto held = life()) world_.spawn("migration", [this, held = std::move(held)] { run(); });
}

void MigrationDriver::begin_stop(Duration grace) {
  stopping_ = true;
  controller_.stop();
  const Offset decided = controller_.core().committed_image()->end_offset;
  (void)loader_.wait_until_published(decided, runtime::deadline_in(world_, grace));
}

void MigrationDriver::stop(Duration grace) {
  const auto is_done = [this] { return events_.empty() && core_.is_up_to_date(); };
  const Instant deadline = runtime::deadline_in(world_, grace);
  // What failed, or was too much for once, is done with the next image: the last one is told again.
  while (leads_ && !is_done() && !runtime::has_passed(world_, deadline)) {
    published(loader_.image(), {});
    (void)news_.wait_until(std::min(deadline, runtime::deadline_in(world_, between_images)), is_done);
  }
  if (leads_ && is_done() && loader_.image()->end_offset >= controller_.core().committed_image()->end_offset) {
    mark_migration_drained(keeper_, config_.node_id, deadline);
    world_.emit(runtime::EventName::controller_phase, {{"phase", std::string_view{"drained"}}});
  } else if (leads_) {
    constexpr std::string_view remedy =
        "ZooKeeper may lack the last metadata changes, and a rollback now would lose them; before a rollback, start the "
        "controllers, wait for the phase mirrored, and stop them again";
    world_.emit(runtime::EventName::loss_possible,
                {{"partition", raft::metadata_log_name}, {"reason", std::string_view{"undrained-stop"}}, {"remedy", remedy}});
  }
  stopped_ = true;
  link_.stop();
  news_.tell();
  keeper_.stop(runtime::deadline_in(world_, grace));
  gate_.close_and_wait();
}

void MigrationDriver::became_active(LeaderEpoch epoch, Offset end) {
  leads_ = true;
  repeat_image_at_ = runtime::deadline_in(world_, image_repeat_interval);
  post(QuorumLed{epoch, end});
}

void MigrationDriver::published(const std::shared_ptr<const raft::MetadataImage>& image, const raft::MetadataDelta& delta) {
  repeat_image_at_ = runtime::deadline_in(world_, image_repeat_interval);
  if (leads_ && !stopping_ && !controller_.is_active()) {
    leads_ = false;
    post(QuorumLost{});
  }
  // While the ensemble cannot be reached, one stands for all.
  if (!events_.empty()) {
    if (auto* const last = std::get_if<ImagePublished>(&events_.back())) {
      last->image = image;
      last->topics.insert(last->topics.end(), delta.topics.begin(), delta.topics.end());
      last->brokers |= delta.brokers;
      last->all |= delta.all;
      return;
    }
  }
  post(ImagePublished{.image = image, .topics = delta.topics, .brokers = delta.brokers, .all = delta.all});
}

void MigrationDriver::post(Event event) {
  events_.push_back(std::move(event));
  news_.tell();
}

void MigrationDriver::run() {
  while (!stopped_) {
    (void)news_.wait_until(leads_ ? repeat_image_at_ : end_of_time, [this] { return stopped_ || !events_.empty(); });
    if (stopped_) return;
    if (events_.empty()) published(loader_.image(), {});
    Event event = std::move(events_.front());
    events_.pop_front();
    carry_out(link_.step(core_, std::move(event)));
    if (stopping_) news_.tell();
  }
}

void MigrationDriver::carry_out(MigrationEffects effects) {
  for (const MigrationPhase& phase : effects.phases) tell(phase);
  for (const zookeeper::BrokerGone& gone : effects.gone) link_.drop(gone);
  for (zookeeper::ControlRequest& request : effects.controls) link_.send(std::move(request), core_.brokers());
  if (effects.copy) copy(std::move(*effects.copy));
  for (const zookeeper::ZnodeAsk& ask : effects.znodes) link_.send(ask);
}

void MigrationDriver::tell(const MigrationPhase& phase) {
  using runtime::EventName;
  const std::int64_t epoch = phase.epoch.value();
  const auto partitions = static_cast<std::int64_t>(phase.partitions);
  if (phase.why.empty()) {
    world_.emit(EventName::controller_phase, {{"phase", phase.name}, {"epoch", epoch}, {"partitions", partitions}});
  } else {
    world_.emit(EventName::controller_phase, {{"phase", phase.name}, {"epoch", epoch}, {"why", phase.why}});
  }
}

void MigrationDriver::copy(raft::Records records) {
  auto held = life();
  if (held == nullptr) return;
  world_.spawn("migration-copy", [this, held = std::move(held), request = raft::MigrationRequest{std::move(records)}] {
    const Instant deadline = runtime::deadline_in(world_, copy_patience);
    const auto copied = controller_.submit(request, deadline);
    post(MetadataCopied{copied ? copied->error_message : std::string{protocol::to_string(copied.error())}});
  });
}

}  // namespace squall::broker
