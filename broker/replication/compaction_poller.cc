#include "broker/replication/compaction_poller.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/partition/topic_lookup.h"
#include "broker/replication/leader_queries.h"
#include "broker/replication/replica_manager.h"
#include "core/base/reached.h"
#include "core/protocol/messages/offset_for_leader_epoch.h"
#include "core/runtime/deadline.h"
#include "raft/metadata/metadata_image.h"

namespace squall::broker {

client::Result<std::optional<CompactionReports>> query_compaction(client::Connection& peer, NodeId self,
                                                                  std::span<const CompactionQuery> queries, Instant deadline) {
  using Request = protocol::OffsetForLeaderEpochRequest;
  if (peer.versions().choose<Request>(compaction_query_version) != compaction_query_version) return std::nullopt;
  ByteBuffer request;
  protocol::Writer writer{request};
  write_compaction_queries(writer, self, queries);
  client::ResponseBody response;
  if (auto done = peer.call_encoded(Request::api_key, compaction_query_version, request, response, deadline); !done) {
    return std::unexpected{done.error()};
  }
  auto reports = read_compaction_reports(response.bytes);
  if (reports && reports->size() != queries.size())
    return std::unexpected{client::Error{.failure = client::Failure::malformed}};
  return reports;
}

CompactionPoller::CompactionPoller(ReplicaManager& manager) : manager_{manager}, connector_{manager.world_} {}

void CompactionPoller::track(const PartitionRef& partition) {
  if (!partition->online() || !partition->log().config().cleanup_compact) return;
  std::vector<NodeId> peers = partition->core().registration().replicas;
  std::erase(peers, manager_.options_.self);
  log::set_compaction_peers(partition->log(), peers,
                            [this, owner = manager_.weak_from_this(), weak = std::weak_ptr{partition}] {
                              const PartitionRef tracked = weak.lock();
                              if (tracked != nullptr && !owner.expired()) enqueue(tracked);
                            });
}

void CompactionPoller::stop() {
  connector_.cancel();
  for (auto& [id, peer] : peers_) {
    if (peer.fiber) manager_.world_.cancel(*peer.fiber);
    if (peer.connection != nullptr) peer.connection->close();
  }
}

void CompactionPoller::enqueue(const PartitionRef& partition) {
  if (!manager_.started_ || manager_.stopping_ || !partition->online()) return;
  for (const NodeId id : partition->core().registration().replicas) {
    if (id == manager_.options_.self) continue;
    Peer& peer = peers_[id];
    peer.due.insert_or_assign(partition->key(), partition);
    if (peer.fiber) continue;
    peer.fiber = manager_.spawn("compaction-poller", [this, id, &peer] {
      // A busy cleaner starts its rounds without a pause.
      constexpr Duration interval_min = std::chrono::milliseconds{200};
      while (!peer.due.empty()) {
        poll(id, peer);
        manager_.world_.sleep_until(runtime::deadline_in(manager_.world_, interval_min));
      }
      peer.fiber.reset();
    });
  }
}

bool CompactionPoller::connect(NodeId id, Peer& peer) {
  const raft::BrokerEndpointImage* const registered = manager_.options_.endpoint_of(id);
  if (registered == nullptr) return false;
  const runtime::Endpoint endpoint{registered->host, registered->port};
  if (peer.connection != nullptr && !peer.connection->broken() && peer.connection->endpoint().host == endpoint.host &&
      peer.connection->endpoint().port == endpoint.port) {
    return true;
  }
  const client::ConnectionOptions options{.client_id = fmt::format("broker-{}-cleaner", manager_.options_.self),
                                          .request_timeout = manager_.options_.socket_timeout,
                                          .security = manager_.options_.security,
                                          .expected = {manager_.options_.cluster_id, id}};
  peer.connection = connector_.open(endpoint, options).value_or(nullptr);
  return peer.connection != nullptr;
}

// After a failure, the peer's last report stays in force.
void CompactionPoller::poll(NodeId id, Peer& peer) {
  const bool is_connected = connect(id, peer);
  const auto due = std::exchange(peer.due, {});
  if (!is_connected) return;
  std::vector<CompactionQuery> queries;
  for (const auto& [key, weak] : due) {
    const PartitionRef partition = weak.lock();
    if (partition == nullptr || !partition->online()) continue;
    queries.push_back({key, log::compaction_of(partition->log().state()).held.value_or(log::HeldRecords{}).until});
  }
  const auto response = query_compaction(*peer.connection, manager_.options_.self, queries, end_of_time);
  if (!response && response.error().failure == client::Failure::timed_out) reached<"regression: a compaction poll times out">();
  if (!response) return;
  const std::optional<CompactionReports>& reports = *response;
  for (std::size_t i = 0; i < queries.size(); ++i) {
    const PartitionRef partition = due.at(queries[i].key).lock();
    if (partition == nullptr || !partition->online()) continue;
    const std::optional<Offset> passed =
        reports ? (*reports)[i].value_or(log::CompactionStatus{}).passed_end : fetched_end(id, peer, *partition);
    std::map<NodeId, Offset>& known = log::compaction_of(partition->log().state()).peers;
    if (passed && known.contains(id)) known[id] = *passed;
  }
}

// Kafka and older releases do not report their cleaning, so such a replica has passed what it has fetched. A follower in
// ZooKeeper mode can have an outdated ISR, so the log end is preferred.
std::optional<Offset> CompactionPoller::fetched_end(NodeId id, Peer& peer, Partition& partition) {
  const Offset committed = partition.high_watermark();
  const LeaderQuery query{NodeId{debugging_replica_id}, partition.name(), partition.leader_epoch(),
                          manager_.options_.socket_timeout};
  const auto end = query_offset(manager_.world_, *peer.connection, query, LeaderOffset::latest);
  if (end) return std::min(*end, committed);
  const bool serves_only_as_leader = query_error(end.error()) == protocol::ErrorCode::not_leader_or_follower;
  if (serves_only_as_leader && contains(partition.core().registration().in_sync, id)) return committed;
  return std::nullopt;
}

}  // namespace squall::broker
