// Requests to a broker that does not lead the partition: leader hints (KIP-951) and reads from followers (KIP-392).
#include "core/protocol/messages/delete_records.h"
#include "core/protocol/messages/fetch.h"
#include "core/protocol/messages/list_offsets.h"
#include "core/protocol/messages/offset_for_leader_epoch.h"
#include "core/protocol/messages/produce.h"
#include "core/protocol/record_batch_builder.h"
#include "sim/features/api/conformance/record_round.h"

namespace squall::scenarios::conformance {
namespace {

template <class Result, class Response>
void check_leader_hint(ApiClient& api, const Result& result, const Response& response, const RemotePartition& partition) {
  api.expect(result.current_leader.leader_id == partition.leader && result.current_leader.leader_epoch == partition.epoch &&
                 response.node_endpoints.size() == 1 && response.node_endpoints.front().node_id == partition.leader,
             "did not return the leader and its address");
}

void test_misrouted_produce(RecordRound& round, const RemotePartition& partition) {
  ApiClient& api = round.api;
  protocol::RecordBatchBuilder builder;
  builder.start({});
  builder.append(to_ms(api.world.wall_now()), as_bytes(std::string_view{"misrouted"}), std::nullopt);
  protocol::ProduceRequest request;
  request.acks = 1;
  request.timeout_ms = api.timeout_ms();
  request.topic_data.push_back({round.topic.name, round.topic.id, {}});
  auto& data = request.topic_data.front().partition_data.emplace_back();
  data.index = partition.index;
  data.records.bytes = builder.finish();
  const std::int16_t version = api.version<protocol::ProduceRequest>();
  const auto response = api.call(request, version);
  round.topic.has_unanswered_write = round.topic.has_unanswered_write || !response;
  const auto* const topic = response ? api.only(response->responses) : nullptr;
  const auto* const result = topic != nullptr ? api.only(topic->partition_responses) : nullptr;
  if (result == nullptr || !api.expect_code(result->error_code, Code::not_leader_or_follower, "another leader's partition"))
    return;
  constexpr std::int16_t first_with_hints = 10;
  if (version >= first_with_hints) check_leader_hint(api, *result, *response, partition);
}

void test_misrouted_fetch(RecordRound& round, const RemotePartition& partition) {
  ApiClient& api = round.api;
  protocol::FetchRequest request;
  request.topics.push_back({round.topic.name, round.topic.id, {}});
  request.topics.front().partitions.emplace_back().partition = partition.index;
  const std::int16_t version = api.version<protocol::FetchRequest>();
  const auto response = api.call(request, version);
  const auto* const topic = response ? api.only(response->responses) : nullptr;
  const auto* const result = topic != nullptr ? api.only(topic->partitions) : nullptr;
  if (result == nullptr) return;
  constexpr std::int16_t first_with_follower_reads = 11;
  if (partition.has_replica && version >= first_with_follower_reads) {
    const bool is_deleted = static_cast<Code>(result->error_code) == Code::offset_out_of_range;
    if (!is_deleted) api.expect_code(result->error_code, Code::none, "a follower");
    return;
  }
  if (!api.expect_code(result->error_code, Code::not_leader_or_follower, "another leader's partition")) return;
  constexpr std::int16_t first_with_hints = 16;
  if (version >= first_with_hints) check_leader_hint(api, *result, *response, partition);
}

template <class Request>
void expect_not_leader(ApiClient& api, const Request& request) {
  const auto response = api.call(request, api.version<Request>());
  const auto* const topic = response ? api.only(response->topics) : nullptr;
  const auto* const result = topic != nullptr ? api.only(topic->partitions) : nullptr;
  if (result != nullptr) api.expect_code(result->error_code, Code::not_leader_or_follower, "another leader's partition");
}

}  // namespace

void test_misrouted_requests(RecordRound& round, const RemotePartition& partition) {
  ApiClient& api = round.api;
  const std::string& topic = round.topic.name;
  test_misrouted_produce(round, partition);
  test_misrouted_fetch(round, partition);
  expect_not_leader(api, protocol::ListOffsetsRequest{.replica_id = -1, .topics = {{topic, {{partition.index, -1, -1}}}}});
  expect_not_leader(api,
                    protocol::OffsetForLeaderEpochRequest{.replica_id = -1, .topics = {{topic, {{partition.index, -1, 0}}}}});
  expect_not_leader(api, protocol::DeleteRecordsRequest{.topics = {{topic, {{partition.index, 0}}}}});
}

}  // namespace squall::scenarios::conformance
