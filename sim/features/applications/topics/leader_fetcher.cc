#include "sim/features/applications/topics/leader_fetcher.h"

#include <algorithm>

#include "core/client/connection.h"
#include "core/protocol/messages/fetch.h"
#include "core/protocol/messages/list_offsets.h"
#include "core/protocol/messages/offset_for_leader_epoch.h"
#include "core/protocol/record_batch.h"
#include "core/runtime/deadline.h"
#include "raft/metadata/metadata_image.h"
#include "sim/engine/cluster.h"

namespace squall::scenarios {
namespace {

constexpr Duration leader_fetch_retry = std::chrono::milliseconds{100};
constexpr Duration leader_fetch_timeout = std::chrono::seconds{5};

// Null if the response has an error.
const auto* only_partition_of(const auto& response) {
  const bool is_there = !response.topics.empty() && !response.topics.front().partitions.empty();
  const auto* const partition = is_there ? &response.topics.front().partitions.front() : nullptr;
  return partition != nullptr && partition->error_code == 0 ? partition : nullptr;
}

// Returns whether the copy has advanced.
bool append_fetched(const protocol::FetchResponse::PartitionData& data, LeaderFetcher::Log& log) {
  ReplicaStatus& status = log.status;
  const Offset before = status.high_watermark;
  protocol::BatchCursor batches{data.records.bytes};
  for (protocol::RecordBatchView batch; batches.next(batch);) {
    if (batch.next_offset() <= status.high_watermark) continue;
    log.bytes.insert(log.bytes.end(), batch.bytes().begin(), batch.bytes().end());
    status.high_watermark = batch.next_offset();
  }
  status.log_start = std::max(status.log_start, Offset{data.log_start_offset});
  status.log_end = std::max({status.log_end, status.high_watermark, Offset{data.high_watermark}});
  return status.high_watermark > before;
}

}  // namespace

void LeaderFetcher::run() {
  runtime::World& world = cluster_.control_world();
  const runtime::Endpoint address = cluster_.target.endpoint(broker_.node, ListenerKind::client);
  const client::ConnectionOptions options = cluster_.cluster_options("squall-logs", leader_fetch_timeout).connection;
  for (; !demand_.is_over; runtime::sleep_for(world, leader_fetch_retry)) {
    if (!cluster_.is_up(broker_)) continue;
    incarnation_ = cluster_.target.incarnation(broker_.node);
    const auto connection = client::Connection::open(world, address, options);
    for (bool is_open = connection.has_value(); is_open && !demand_.is_over;) {
      follow_leadership();
      is_open = std::ranges::all_of(logs_, [&](auto& one) { return request_bounds(**connection, one.second); }) &&
                fetch(**connection);
    }
    logs_.clear();
  }
}

const std::map<LeaderFetcher::Name, LeaderFetcher::Log>* LeaderFetcher::logs() const {
  const Target& target = cluster_.target;
  return target.has_process(broker_.node) && target.incarnation(broker_.node) == incarnation_ ? &logs_ : nullptr;
}

void LeaderFetcher::follow_leadership() {
  std::map<Name, Log> before = std::exchange(logs_, {});
  const auto image = cluster_.newest_image();
  if (image == nullptr) return;
  for (const auto& [name, topic] : image->topics) {
    if (!demand_.selects(name)) continue;
    for (std::int32_t index = 0; topic->partition(index) != nullptr; ++index) {
      const raft::PartitionImage& partition = *topic->partition(index);
      if (partition.leader != broker_.plan->id) continue;
      Log& log = logs_[{name, index}] = std::move(before[{name, index}]);
      if (log.status.leads && log.topic_id == topic->id && log.status.leader_epoch == partition.leader_epoch) continue;
      log = {topic->id, {.topic = name, .partition = index, .leads = true, .leader_epoch = partition.leader_epoch, .path = {}}};
    }
  }
}

// The end of the current epoch is the log's end. ListOffsets would return only the high watermark, which lags on a new leader.
bool LeaderFetcher::request_bounds(client::Connection& connection, Log& log) {
  constexpr std::int64_t earliest = -2;
  ReplicaStatus& status = log.status;
  if (status.log_end != no_offset && log.end_read_at >= demand_.ends_since) return true;
  const Instant sent = cluster_.now();
  const std::int32_t epoch = status.leader_epoch.value();
  protocol::ListOffsetsRequest for_start;
  protocol::OffsetForLeaderEpochRequest for_end;
  for_start.replica_id = for_end.replica_id = no_node.value();
  for_start.topics.push_back({status.topic, {{status.partition, epoch, earliest}}});
  for_end.topics.push_back({status.topic, {{status.partition, epoch, epoch}}});
  const auto starts = connection.call(for_start);
  const auto ends = connection.call(for_end);
  if (!starts || !ends) return false;
  const auto* const start = only_partition_of(*starts);
  const auto* const end = only_partition_of(*ends);
  if (start == nullptr || end == nullptr || start->offset < 0 || end->end_offset < start->offset) return true;
  status.log_start = Offset{start->offset};
  status.high_watermark = std::max(status.high_watermark, status.log_start);
  status.log_end = Offset{end->end_offset};
  log.end_read_at = sent;
  report(log);
  return true;
}

bool LeaderFetcher::fetch(client::Connection& connection) {
  constexpr std::int16_t last_version_with_names = 12;
  constexpr std::int32_t wait_ms = 250;
  constexpr std::int32_t partition_bytes = 1 << 20;
  protocol::FetchRequest request;
  request.max_wait_ms = wait_ms;
  request.min_bytes = 1;
  for (const auto& [name, log] : logs_) {
    if (log.status.log_end == no_offset || log.bytes.size() > bytes_max) continue;
    if (request.topics.empty() || request.topics.back().topic != name.first) request.topics.emplace_back().topic = name.first;
    auto& partition = request.topics.back().partitions.emplace_back();
    partition.partition = name.second;
    partition.current_leader_epoch = log.status.leader_epoch.value();
    partition.fetch_offset = log.status.high_watermark.value();
    partition.partition_max_bytes = partition_bytes;
  }
  runtime::World& world = cluster_.control_world();
  Instant next_fetch = world.now() + leader_fetch_retry;
  client::ResponseBody body;
  protocol::FetchResponse response;
  if (!request.topics.empty() && !connection.call_into(response, request, body, end_of_time, last_version_with_names))
    return false;
  for (const auto& topic : response.responses) {
    for (const auto& data : topic.partitions) {
      const auto found = logs_.find({topic.topic, data.partition_index});
      if (found == logs_.end()) continue;
      if (data.error_code != 0) {
        found->second.status.log_end = no_offset;  // the broker may no longer lead, or retention has passed the copy
      } else if (append_fetched(data, found->second)) {
        report(found->second);
        next_fetch = world.now();
      }
    }
  }
  world.sleep_until(next_fetch);
  return true;
}

void LeaderFetcher::report(const Log& log) const {
  if (!demand_.is_over && logs() != nullptr) demand_.on_change(broker_.node, log.status);
}

}  // namespace squall::scenarios
