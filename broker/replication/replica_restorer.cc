#include "broker/replication/replica_restorer.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/replication/leader_queries.h"
#include "broker/replication/replica_manager.h"
#include "core/base/reached.h"
#include "core/runtime/events.h"
#include "raft/metadata/metadata_image.h"

namespace squall::broker {
namespace {

constexpr std::size_t restore_fibers_max = 4;

bool awaits_restore(const Partition& partition, const FetchTag& tag) {
  const FollowerState* follower = partition.core().follower();
  return partition.online() && follower != nullptr && follower->is_finding(tag);
}

}  // namespace

void ReplicaRestorer::add(PartitionRef partition, const FetchTag& tag) {
  if (manager_.stopping_) return;
  queue_.emplace_back(std::move(partition), tag);
  if (fibers_ == restore_fibers_max) return;
  ++fibers_;
  (void)manager_.spawn("replica-restorer", [this] { run(); });
}

void ReplicaRestorer::stop() {
  queue_.clear();
  for (const runtime::FiberId fiber : searching_) manager_.world_.cancel(fiber);
}

void ReplicaRestorer::run() {
  while (!queue_.empty()) {
    const auto [partition, tag] = std::move(queue_.front());
    queue_.pop_front();
    if (awaits_restore(*partition, tag)) restore(partition, tag);
  }
  --fibers_;
}

void ReplicaRestorer::restore(const PartitionRef& partition, const FetchTag& tag) {
  runtime::World& world = manager_.world_;
  const runtime::FiberId self = world.current_fiber();
  searching_.push_back(self);
  auto found = find(partition, tag);
  std::erase(searching_, self);
  if (manager_.stopping_) return;
  if (!awaits_restore(*partition, tag)) {
    reached<"tiered: a follower's role changes while it looks for a restore point">();
    return;
  }
  bool is_restored = false;
  if (found) {
    RestorePoint& point = found->point;
    is_restored = partition->restore(tag, found->log_start, point.offset, std::move(point.epochs), point.producer_snapshot);
  } else {
    (void)partition->leader_ends_found({.tag = tag, .error = found.error()});
  }
  if (is_restored) {
    world.metrics().counter("squall_broker_remote_restores_total").add();
    world.emit(runtime::EventName::replica_restored, {{"partition", log::directory_name(partition->name())},
                                                      {"offset", found->point.offset.value()},
                                                      {"log_start", found->log_start.value()}});
  } else {
    world.metrics().counter("squall_broker_remote_restore_errors_total").add();
  }
  manager_.refresh(partition);
}

RemoteResult<ReplicaRestorer::Found> ReplicaRestorer::find(const PartitionRef& partition, const FetchTag& tag) {
  runtime::World& world = manager_.world_;
  const ReplicaManagerOptions& options = manager_.options_;
  RemoteTier* const remote = options.remote_tier ? options.remote_tier() : nullptr;
  if (remote == nullptr) {
    world.emit(runtime::EventName::remote_read_failed,
               {{"partition", log::directory_name(partition->name())},
                {"object", ""},
                {"reason", "not-enabled"},
                {"detail", "the leader has moved records to remote storage; set remote.log.storage.system.enable here too"}});
    return std::unexpected{protocol::ErrorCode::kafka_storage_error};
  }
  const raft::BrokerEndpointImage* const address = options.endpoint_of(partition->fetches_from());
  if (address == nullptr) return std::unexpected{protocol::ErrorCode::broker_not_available};
  const runtime::Endpoint endpoint{address->host, address->port};
  client::ConnectionOptions connection;
  connection.client_id = fmt::format("broker-{}-restorer", options.self);
  connection.request_timeout = options.socket_timeout;
  connection.security = options.security;
  connection.expected = {options.cluster_id, partition->fetches_from()};
  const auto leader = client::Connection::open(world, endpoint, connection);
  if (!leader) return std::unexpected{query_error(leader.error())};

  const LeaderQuery query{options.self, partition->name(), tag.leader_epoch, options.socket_timeout};
  const auto log_start = query_offset(world, **leader, query, LeaderOffset::earliest);
  const auto local_start = log_start ? query_offset(world, **leader, query, LeaderOffset::earliest_local) : log_start;
  if (!local_start) return std::unexpected{query_error(local_start.error())};
  Offset start = *local_start;
  const bool is_empty = tag.fetch_offset == partition->log().log_start_offset();
  if (is_empty && remote->follower_starts_at_tiered()) {
    const auto pending = query_offset(world, **leader, query, LeaderOffset::earliest_pending_upload);
    if (pending) start = std::max(start, *pending);
  }

  const auto leader_has = [&](LeaderEpoch epoch, Offset end) -> RemoteResult<bool> {
    const auto known = query_epoch_end(world, **leader, query, epoch);
    if (!known) return std::unexpected{query_error(known.error())};
    return known->epoch == epoch && known->end_offset >= end;
  };
  const Offset own_end = std::max(tag.fetch_offset, *log_start);
  auto point = remote->find_restore_point(
      partition, {.own_end = own_end, .leader_local_start = *local_start, .leader_start = start, .leader_has = leader_has});
  if (!point) return std::unexpected{point.error()};
  // An earlier leader may have deleted records that this one does not know to be gone.
  const Offset first_known = point->epochs.empty() ? *log_start : point->epochs.front().start;
  return Found{.log_start = std::clamp(first_known, *log_start, point->offset), .point = std::move(*point)};
}

}  // namespace squall::broker
