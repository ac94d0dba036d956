#include "broker/replication/leader_queries.h"

#include "core/protocol/messages/list_offsets.h"
#include "core/protocol/messages/offset_for_leader_epoch.h"
#include "core/runtime/deadline.h"

namespace squall::broker {
namespace {

template <class Response>
client::Result<void> check_single_result(const client::Result<Response>& response) {
  if (!response) return std::unexpected{response.error()};
  if (response->topics.size() != 1 || response->topics[0].partitions.size() != 1) {
    return std::unexpected{client::Error{.failure = client::Failure::malformed}};
  }
  const protocol::ErrorCode error = protocol::error_from_wire(response->topics[0].partitions[0].error_code);
  if (error != protocol::ErrorCode::none) return std::unexpected{client::refused_with(error)};
  return {};
}

}  // namespace

client::Result<Offset> query_offset(runtime::World& world, client::Connection& leader, const LeaderQuery& query,
                                    LeaderOffset wanted) {
  return query_timestamp(world, leader, query, static_cast<std::int64_t>(wanted));
}

client::Result<Offset> query_timestamp(runtime::World& world, client::Connection& leader, const LeaderQuery& query,
                                       std::int64_t timestamp_ms) {
  protocol::ListOffsetsRequest request;
  request.replica_id = query.self.value();
  auto& topic = request.topics.emplace_back();
  topic.name = query.partition.topic;
  topic.partitions.push_back({.partition_index = query.partition.partition.value(),
                              .current_leader_epoch = query.leader_epoch.value(),
                              .timestamp = timestamp_ms});
  const auto response = leader.call(request, runtime::deadline_in(world, query.timeout));
  if (const auto checked = check_single_result(response); !checked) return std::unexpected{checked.error()};
  return Offset{response->topics[0].partitions[0].offset};
}

client::Result<EpochEndOffset> query_epoch_end(runtime::World& world, client::Connection& leader, const LeaderQuery& query,
                                               LeaderEpoch epoch) {
  protocol::OffsetForLeaderEpochRequest request;
  request.replica_id = query.self.value();
  auto& topic = request.topics.emplace_back();
  topic.topic = query.partition.topic;
  topic.partitions.push_back({.partition = query.partition.partition.value(),
                              .current_leader_epoch = query.leader_epoch.value(),
                              .leader_epoch = epoch.value()});
  const auto response = leader.call(request, runtime::deadline_in(world, query.timeout));
  if (const auto checked = check_single_result(response); !checked) return std::unexpected{checked.error()};
  const auto& result = response->topics[0].partitions[0];
  return EpochEndOffset{LeaderEpoch{result.leader_epoch}, Offset{result.end_offset}};
}

protocol::ErrorCode query_error(const client::Error& error) {
  return error.failure == client::Failure::refused ? error.code : protocol::ErrorCode::request_timed_out;
}

}  // namespace squall::broker
