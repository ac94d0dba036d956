#include "broker/control/kraft_plane.h"

#include <algorithm>
#include <span>

#include "broker/control/controller_watch.h"
#include "broker/control/lifecycle.h"
#include "broker/control/stored_metadata.h"
#include "core/runtime/deadline.h"
#include "raft/controller/controller.h"
#include "raft/quorum/quorum.h"
#include "raft/shell/controller_node.h"
#include "raft/shell/metadata_loader.h"
#include "raft/shell/metadata_log.h"
#include "raft/shell/quorum_node.h"

namespace squall::broker {

const ImageRef& KRaftPlane::image() const { return member_.loader().image(); }

bool KRaftPlane::wait_until_published(Offset offset, Instant deadline) {
  return member_.loader().wait_until_published(offset, deadline);
}

std::expected<void, StartError> KRaftPlane::join_cluster() {
  auto opened = member_.open([this](const ImageRef& next, const ImageChange& change) {
    setup_.host.apply_image(next, change);
    placements_.update(*next);
  });
  if (!opened) return opened;
  if (setup_.status.is_stop_requested() || setup_.status.failure()) return setup_.status.start_aborted();
  member_.start();
  setup_.host.accept_connections(ListenerKind::controller);
  watch_controller(setup_.world, setup_.config, setup_.status, member_);
  if (!setup_.config.controller_listeners.empty()) {
    announcer_ = announce_controller(setup_.world, setup_.config, setup_.status, setup_.identity, member_);
  }
  if (setup_.config.is_broker) {
    if (auto registered = register_broker(); !registered) return registered;
  }
  setup_.host.begin_serving();
  setup_.host.accept_connections(ListenerKind::broker);
  return {};
}

// The followers fetch with the old broker epoch, which leaders reject once they know of the new registration.
void KRaftPlane::follow_in_old_session() {
  BrokerLifecycle& lifecycle = *member_.lifecycle();
  constexpr Instant started = Instant::min() + Duration{1};  // any fetch of this process is recent enough
  while (lifecycle.wait_until_rejected_as_duplicate()) {
    // Older metadata could name a deposed leader, which would truncate committed records.
    const Instant next = runtime::deadline_in(setup_.world, std::chrono::milliseconds{100});
    if (member_.loader().wait_until_current(started, next))
      return setup_.host.follow_during([&] { (void)lifecycle.wait_until_registered(end_of_time); });
    (void)lifecycle.wait_until_registered(next);  // a stopped loader does not wait
  }
}

// A clean registration keeps this broker in the ISRs and ELRs (KIP-966), so those logs are checked first.
void KRaftPlane::check_electable_logs() {
  log::LogManager& logs = setup_.storage.logs();
  if (logs.unopened_count() == 0 || !logs.was_clean_shutdown()) return;
  const auto becomes_current = [this, since = setup_.world.now()](Duration patience) {
    return member_.loader().wait_until_current(since, runtime::deadline_in(setup_.world, patience));
  };
  bool is_current = becomes_current(setup_.config.milliseconds("broker.heartbeat.interval.ms"));
  // Without metadata, any log may be electable. The metadata of many partitions still loads much faster than their logs.
  constexpr std::size_t batch_size = 256;
  std::vector<log::TopicPartition> names = logs.unopened_logs();
  for (std::span rest{names}; !is_current && !rest.empty() && !setup_.status.is_stop_requested();) {
    const std::span batch = rest.first(std::min(batch_size, rest.size()));
    rest = rest.subspan(batch.size());
    logs.open_logs(batch);
    is_current = !rest.empty() && becomes_current(std::chrono::milliseconds{100});
    if (is_current) reached<"broker: late metadata spares the start its remaining logs">();
  }
  if (setup_.status.is_stop_requested()) return;
  std::erase_if(names, [&](const log::TopicPartition& name) {
    const MetadataImage::Topic topic = is_current ? image()->find(name.topic) : nullptr;
    const PartitionImage* const state = topic == nullptr ? nullptr : topic->partition(name.partition.value());
    return state != nullptr && may_stay_closed(*state, setup_.config.node_id);
  });
  if (!names.empty()) reached<"broker: electable logs are checked before a clean registration">();
  logs.open_logs(names);
}

// The broker loads its partitions from metadata that is at least as new as its registration, and only then asks to be unfenced.
std::expected<void, StartError> KRaftPlane::register_broker() {
  const NodeStatus& status = setup_.status;
  check_electable_logs();
  if (status.is_stop_requested() || status.failure()) return status.start_aborted();
  member_.open_lifecycle();
  BrokerLifecycle& lifecycle = *member_.lifecycle();
  lifecycle.start();
  // A follower of a tiered topic may need the remote metadata, which only a registered broker reads.
  if (!setup_.config.boolean("squall.replica.registration.wait.enable") && setup_.config.object_store == nullptr)
    follow_in_old_session();
  if (!lifecycle.wait_until_registered(end_of_time)) return status.start_aborted();
  if (!lifecycle.wait_until_caught_up(end_of_time)) return status.start_aborted();
  const ImageRef registered = image();
  placements_.check(*registered, read_placement_file(setup_.world, setup_.config.metadata_log_dir), [this] {
    return has_served_between(member_.quorum().log(), setup_.config.node_id, setup_.storage.logs().previous_broker_epoch(),
                              member_.broker_epoch());
  });
  setup_.host.load_partitions(UnassignedLogs::set_aside);
  if (!setup_.partitions.is_loaded()) return status.start_aborted();
  member_.directories().start();
  lifecycle.set_ready();
  if (!lifecycle.wait_until_unfenced(end_of_time)) return status.start_aborted();
  // The leaderships that came with the unfencing should apply before the first request. If they apply between two pipelined
  // batches, librdkafka can take the second one's sequence error for fatal.
  (void)wait_until_published(member_.quorum().core().high_watermark(), setup_.world.now() + std::chrono::seconds{1});
  if (status.is_stop_requested() || status.failure()) return status.start_aborted();
  return {};
}

void KRaftPlane::controlled_shutdown(Duration grace) {
  if (BrokerLifecycle* const lifecycle = member_.lifecycle()) {
    const Instant deadline = runtime::deadline_in(setup_.world, grace);
    (void)lifecycle->begin_controlled_shutdown(deadline);
    member_.directories().withdraw_resignations(deadline);
  }
}

void KRaftPlane::end_waits() {
  member_.cancel_client_requests();
  if (!member_.is_open()) return;
  member_.loader().stop();
  if (member_.controller() != nullptr) member_.controller()->stop();
}

void KRaftPlane::stop(Duration grace) {
  member_.stop_lifecycle();
  member_.stop_channels();
  setup_.world.cancel(announcer_);  // stopping a channel does not end a connect that gets no response
  member_.stop(grace);
}

std::optional<ControlPlaneStanding> KRaftPlane::standing() const {
  if (!member_.is_open()) return std::nullopt;
  const raft::Quorum& quorum = member_.quorum().core();
  return ControlPlaneStanding{.epoch = quorum.epoch(),
                              .leader = quorum.leader(),
                              .is_active_controller = is_active_controller(),
                              .high_watermark = quorum.high_watermark(),
                              .log_end = quorum.log().end(),
                              .committed = member_.quorum().committed(),
                              .log_start = member_.log().log_start()};
}

bool KRaftPlane::is_active_controller() const { return member_.controller() != nullptr && member_.controller()->is_active(); }

std::int16_t KRaftPlane::kraft_version() const { return member_.quorum().core().kraft_version(); }

bool KRaftPlane::confirms_leadership(const Partition& partition, LeaderEpoch epoch, Instant since) {
  if (!partition.leads_in(epoch)) return false;
  const Instant deadline = setup_.world.now() + setup_.config.milliseconds("controller.quorum.request.timeout.ms");
  return member_.loader().wait_until_current(since, deadline) && partition.leads_in(epoch);
}

ControllerResult<protocol::CreateTopicsResponse> KRaftPlane::ask(const protocol::CreateTopicsRequest& request,
                                                                 Instant deadline) {
  return member_.client_channel().ask(request, deadline);
}

ControllerResult<protocol::AllocateProducerIdsResponse> KRaftPlane::ask(const protocol::AllocateProducerIdsRequest& request,
                                                                        Instant deadline) {
  return member_.client_channel().ask(request, deadline);
}

ControllerResult<protocol::AlterPartitionResponse> KRaftPlane::ask(const protocol::AlterPartitionRequest& request,
                                                                   Instant deadline) {
  return member_.replication_channel().ask(request, deadline);
}

ControllerResult<ByteBuffer> KRaftPlane::forward(ByteView request, const Principal& principal, ByteView client_address,
                                                 Instant deadline) {
  return member_.client_channel().forward(request, principal, client_address, deadline);
}

#define SQUALL_DEFINE_DECIDE(name)                                                                                        \
  ControllerResult<protocol::name##Response> KRaftPlane::decide(const protocol::name##Request& request, Instant deadline, \
                                                                Offset* end) {                                            \
    return member_.controller()->submit(request, deadline, end);                                                          \
  }
SQUALL_CONTROLLER_REQUESTS(SQUALL_DEFINE_DECIDE)
#undef SQUALL_DEFINE_DECIDE

ImageRef KRaftPlane::decision_image() const { return member_.controller()->core().image(); }

void KRaftPlane::wait_until_visible(Offset end, Instant deadline) {
  if (setup_.config.is_broker) (void)wait_until_published(end, deadline);
}

}  // namespace squall::broker
