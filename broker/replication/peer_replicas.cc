#include "broker/replication/peer_replicas.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/fetch/fetch_reader.h"
#include "broker/partition/topic_lookup.h"
#include "broker/replication/compaction_poller.h"
#include "broker/replication/leader_queries.h"
#include "core/base/reached.h"
#include "core/client/connection.h"
#include "core/protocol/messages/fetch.h"

namespace squall::broker {
namespace {

constexpr NodeId any_replica_answers{-2};  // Kafka's debugging replica id

// Followers serve this request too. It reads above the high watermark, which may be waiting for the damaged replica.
protocol::FetchRequest repair_fetch_request(const log::Log& log, Offset from, LeaderEpoch previous_epoch, std::int16_t version,
                                            Duration timeout) {
  constexpr std::int16_t first_with_replica_state = 15;
  protocol::FetchRequest request;
  (version < first_with_replica_state ? request.replica_id : request.replica_state.replica_id) = log_end_replica_id;
  // The peer may have to download the records. One that lacks them waits all this time, and must respond before the timeout.
  const Duration wait = std::min<Duration>(std::chrono::milliseconds{250}, timeout / 2);
  request.max_wait_ms = log.config().remote_storage ? static_cast<std::int32_t>(to_ms(wait)) : 0;
  request.min_bytes = 1;
  request.max_bytes = 1 << 20;
  auto& topic = request.topics.emplace_back();
  topic.topic = log.partition().topic;
  topic.topic_id = log.topic_id();
  auto& partition = topic.partitions.emplace_back();
  partition.partition = log.partition().partition.value();
  partition.fetch_offset = from.value();
  partition.last_fetched_epoch = previous_epoch.value();
  partition.partition_max_bytes = request.max_bytes;
  return request;
}

log::RepairResult repair_result_of(protocol::ErrorCode error) {
  switch (error) {
    case protocol::ErrorCode::offset_out_of_range: return log::RepairResult::peer_differs;
    case protocol::ErrorCode::corrupt_message:
    case protocol::ErrorCode::kafka_storage_error: return log::RepairResult::no_copy;
    default: return log::RepairResult::postponed;
  }
}

}  // namespace

class PeerConnections::Source final : public log::RepairSource {
 public:
  Source(PeerConnections& peers, NodeId peer, const log::Log& log, LeaderEpoch leader_epoch = no_epoch)
      : peers_{peers}, peer_{peer}, log_{log}, leader_epoch_{leader_epoch} {}

  // A fetch over the peer's remote fetch quota is empty however long it waits, so short fetches are repeated.
  std::expected<Records, log::RepairResult> fetch(Offset from, LeaderEpoch previous_epoch) override {
    constexpr int remote_attempts = 20;
    const Instant deadline = peers_.world_.now() + std::chrono::seconds{5};
    for (int left = log_.config().remote_storage ? remote_attempts : 1; left > 0 && peers_.world_.now() < deadline; --left) {
      auto records = fetch_once(from, previous_epoch);
      if (!records || !records->bytes.empty()) return records;
      reached<"regression: a repair repeats an empty fetch">();
    }
    return std::unexpected(log::RepairResult::postponed);
  }

  // The result is empty if the peer has the records, but has not read them yet.
  std::expected<Records, log::RepairResult> fetch_once(Offset from, LeaderEpoch previous_epoch) {
    const std::shared_ptr<client::Connection> connection = peers_.connect(peer_);
    const auto version =
        connection == nullptr ? std::nullopt : connection->versions().choose<protocol::FetchRequest>(INT16_MAX);
    if (!version) return unreachable();
    client::ResponseBody body;
    const Duration timeout = peers_.config_.milliseconds("replica.socket.timeout.ms");
    const auto response = connection->call(repair_fetch_request(log_, from, previous_epoch, *version, timeout), body);
    if (!response || response->responses.size() != 1 || response->responses[0].partitions.size() != 1) return unreachable();
    const auto& result = response->responses[0].partitions[0];
    const protocol::ErrorCode error = protocol::error_from_wire(result.error_code);
    if (error != protocol::ErrorCode::none) return std::unexpected(repair_result_of(error));
    const ByteView bytes = result.records.bytes;
    const bool has_them = from.value() < result.high_watermark && result.diverging_epoch.end_offset < 0;
    if (bytes.empty() && !has_them) {
      reached<"regression: a repair's peer lacks the records">();
      return std::unexpected(log::RepairResult::peer_differs);
    }
    if (!bytes.empty()) peers_.throttle_(std::ssize(bytes), std::chrono::milliseconds{response->throttle_time_ms});
    return Records{.bytes = {bytes.begin(), bytes.end()}, .high_watermark = Offset{result.high_watermark}};
  }

  std::expected<Bounds, log::RepairResult> bounds() override {
    const auto start = offset(any_replica_answers, no_epoch, LeaderOffset::earliest);
    const NodeId sender = leader_epoch_ == no_epoch ? any_replica_answers : peers_.config_.node_id;
    const auto end = start ? offset(sender, leader_epoch_, LeaderOffset::latest) : start;
    if (!end) return std::unexpected(end.error());
    return Bounds{.start = *start, .end = *end};
  }

  std::optional<log::CompactionStatus> compaction() override {
    const std::shared_ptr<client::Connection> connection = peers_.connect(peer_);
    if (connection == nullptr) return std::nullopt;
    const CompactionQuery query{.key = {log_.topic_id(), log_.partition().partition}};
    const auto reports = query_compaction(*connection, peers_.config_.node_id, {&query, 1}, end_of_time).value_or(std::nullopt);
    return reports ? reports->front() : std::nullopt;
  }

  std::expected<Offset, log::RepairResult> offset(NodeId sender, LeaderEpoch epoch, LeaderOffset wanted) {
    const std::shared_ptr<client::Connection> connection = peers_.connect(peer_);
    if (connection == nullptr) return unreachable();
    const LeaderQuery query{sender, log_.partition(), epoch, peers_.config_.milliseconds("replica.socket.timeout.ms")};
    const auto found = query_offset(peers_.world_, *connection, query, wanted);
    if (found && *found >= Offset{0}) return *found;
    if (found || found.error().failure != client::Failure::refused) return unreachable();
    return std::unexpected(repair_result_of(found.error().code));
  }

 private:
  std::unexpected<log::RepairResult> unreachable() {
    peers_.connections_[peer_] = nullptr;
    return std::unexpected(log::RepairResult::postponed);
  }

  PeerConnections& peers_;
  NodeId peer_;
  const log::Log& log_;
  LeaderEpoch leader_epoch_;
};

std::unique_ptr<log::RepairSource> PeerConnections::source(NodeId peer, const log::Log& log) {
  return std::make_unique<Source>(*this, peer, log);
}

std::unique_ptr<log::RepairSource> PeerConnections::leader_source(NodeId leader, const log::Log& log, LeaderEpoch epoch) {
  return std::make_unique<Source>(*this, leader, log, epoch);
}

std::optional<Offset> PeerConnections::leader_end(NodeId leader, const log::Log& log, LeaderEpoch epoch) {
  const auto end = Source{*this, leader, log}.offset(config_.node_id, epoch, LeaderOffset::latest);
  return end ? std::optional{*end} : std::nullopt;
}

std::expected<Offset, log::RepairResult> PeerConnections::first_offset_since(NodeId peer, const log::Log& log,
                                                                             std::int64_t timestamp_ms) {
  const auto bounds = source(peer, log)->bounds();
  if (!bounds) return std::unexpected(log::RepairResult::postponed);
  const LeaderQuery query{any_replica_answers, log.partition(), no_epoch, config_.milliseconds("replica.socket.timeout.ms")};
  const auto found = query_timestamp(world_, *connect(peer), query, timestamp_ms);
  if (!found) return std::unexpected(repair_result_of(query_error(found.error())));
  return *found == no_offset ? bounds->end : *found;
}

std::shared_ptr<client::Connection> PeerConnections::connect(NodeId peer) {
  if (const auto known = connections_.find(peer); known != connections_.end()) return known->second;
  const BrokerImage* broker = metadata_.image().brokers.get(peer);
  const BrokerEndpointImage* address =
      broker == nullptr || broker->fenced ? nullptr : endpoint_of(*broker, config_.inter_broker_listener);
  if (address == nullptr) return nullptr;
  const runtime::Endpoint endpoint{address->host, address->port};
  client::ConnectionOptions options;
  options.client_id = fmt::format("broker-{}-scrubber", config_.node_id);
  options.request_timeout = config_.milliseconds("replica.socket.timeout.ms");
  options.security = config_.inter_broker_security;
  options.expected = {config_.cluster_id, peer};
  return connections_[peer] = client::Connection::open(world_, endpoint, options).value_or(nullptr);
}

}  // namespace squall::broker
