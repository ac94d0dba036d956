#include "sim/targets/sim/error_responses.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "core/base/assert.h"
#include "core/protocol/api.h"
#include "core/protocol/messages/add_offsets_to_txn.h"
#include "core/protocol/messages/add_partitions_to_txn.h"
#include "core/protocol/messages/alter_configs.h"
#include "core/protocol/messages/alter_replica_log_dirs.h"
#include "core/protocol/messages/api_key.h"
#include "core/protocol/messages/api_versions.h"
#include "core/protocol/messages/consumer_group_describe.h"
#include "core/protocol/messages/consumer_group_heartbeat.h"
#include "core/protocol/messages/create_partitions.h"
#include "core/protocol/messages/create_topics.h"
#include "core/protocol/messages/delete_groups.h"
#include "core/protocol/messages/delete_records.h"
#include "core/protocol/messages/delete_topics.h"
#include "core/protocol/messages/describe_cluster.h"
#include "core/protocol/messages/describe_configs.h"
#include "core/protocol/messages/describe_groups.h"
#include "core/protocol/messages/describe_log_dirs.h"
#include "core/protocol/messages/describe_producers.h"
#include "core/protocol/messages/describe_topic_partitions.h"
#include "core/protocol/messages/describe_transactions.h"
#include "core/protocol/messages/elect_leaders.h"
#include "core/protocol/messages/end_txn.h"
#include "core/protocol/messages/fetch.h"
#include "core/protocol/messages/find_coordinator.h"
#include "core/protocol/messages/headers.h"
#include "core/protocol/messages/heartbeat.h"
#include "core/protocol/messages/incremental_alter_configs.h"
#include "core/protocol/messages/init_producer_id.h"
#include "core/protocol/messages/join_group.h"
#include "core/protocol/messages/leave_group.h"
#include "core/protocol/messages/list_config_resources.h"
#include "core/protocol/messages/list_groups.h"
#include "core/protocol/messages/list_offsets.h"
#include "core/protocol/messages/list_transactions.h"
#include "core/protocol/messages/metadata.h"
#include "core/protocol/messages/offset_commit.h"
#include "core/protocol/messages/offset_delete.h"
#include "core/protocol/messages/offset_fetch.h"
#include "core/protocol/messages/offset_for_leader_epoch.h"
#include "core/protocol/messages/produce.h"
#include "core/protocol/messages/share_fetch.h"
#include "core/protocol/messages/share_group_heartbeat.h"
#include "core/protocol/messages/sync_group.h"
#include "core/protocol/messages/txn_offset_commit.h"
#include "core/protocol/request.h"
#include "sim/scenario/language/client_apis.h"

namespace squall::scenarios {
namespace error_responses {
namespace {

using broker::Disposition;
using broker::RequestContext;
using protocol::ErrorCode;

struct Injected {
  std::int16_t code = 0;
  std::int16_t version = 0;
};

// Adds a result for the topic, with whatever identifies it in the request.
template <class Topic, class Results>
auto& add_topic(const Topic& topic, Results& results) {
  auto& result = results.emplace_back();
  if constexpr (requires { topic.name; }) result.name = topic.name;
  if constexpr (requires { topic.topic; }) result.topic = topic.topic;
  if constexpr (requires { topic.topic_id; }) result.topic_id = topic.topic_id;
  return result;
}

template <class Results>
auto& add_partition(std::int32_t index, Results& results, Injected error) {
  auto& result = results.emplace_back();
  result.partition_index = index;
  result.error_code = error.code;
  return result;
}

template <class Ids, class Results>
void add_groups(const Ids& ids, Results& results, Injected error) {
  for (const std::string& id : ids) {
    auto& result = results.emplace_back();
    result.group_id = id;
    result.error_code = error.code;
  }
}

void add_resources(const auto& resources, auto& results, Injected error) {
  for (const auto& resource : resources) {
    auto& result = results.emplace_back();
    result.error_code = error.code;
    result.resource_type = resource.resource_type;
    result.resource_name = resource.resource_name;
  }
}

// The usual shapes: one code at the top level, or one for each partition.
template <class Request, class Response>
void fill(const Request& request, Response& response, Injected error) {
  if constexpr (requires { response.error_code; }) {
    response.error_code = error.code;
  } else if constexpr (requires { request.resources; }) {
    add_resources(request.resources, response.responses, error);
  } else {
    for (const auto& topic : request.topics) {
      auto& results = add_topic(topic, response.topics).partitions;
      for (const auto& partition : topic.partitions) {
        [[maybe_unused]] auto& result = add_partition(partition.partition_index, results, error);
        if constexpr (requires { result.low_watermark; }) result.low_watermark = -1;
      }
    }
  }
}

void fill(const protocol::ProduceRequest& request, protocol::ProduceResponse& response, Injected error) {
  for (const auto& topic : request.topic_data) {
    auto& results = add_topic(topic, response.responses).partition_responses;
    for (const auto& partition : topic.partition_data) {
      auto& result = results.emplace_back();
      result.index = partition.index;
      result.error_code = error.code;
      result.base_offset = -1;
    }
  }
}

void fill(const protocol::FetchRequest& request, protocol::FetchResponse& response, Injected error) {
  for (const auto& topic : request.topics) {
    auto& results = add_topic(topic, response.responses).partitions;
    for (const auto& partition : topic.partitions) add_partition(partition.partition, results, error).high_watermark = -1;
  }
}

void fill(const protocol::OffsetFetchRequest& request, protocol::OffsetFetchResponse& response, Injected error) {
  constexpr std::int16_t first_with_top_level_error = 2;
  constexpr std::int16_t first_with_groups = 8;
  if (error.version >= first_with_groups) {
    for (const auto& group : request.groups) add_groups(std::vector{group.group_id}, response.groups, error);
  } else if (error.version >= first_with_top_level_error) {
    response.error_code = error.code;
  } else if (request.topics) {
    for (const auto& topic : *request.topics) {
      auto& results = add_topic(topic, response.topics).partitions;
      for (const std::int32_t index : topic.partition_indexes) add_partition(index, results, error).committed_offset = -1;
    }
  }
}

void fill(const protocol::FindCoordinatorRequest& request, protocol::FindCoordinatorResponse& response, Injected error) {
  const auto fail = [&](auto& result) {
    result.error_code = error.code;
    result.node_id = result.port = -1;
  };
  constexpr std::int16_t first_with_keys = 4;
  if (error.version < first_with_keys) fail(response);
  for (const std::string& key : request.coordinator_keys) {
    fail(response.coordinators.emplace_back());
    response.coordinators.back().key = key;
  }
}

void fill(const protocol::JoinGroupRequest& request, protocol::JoinGroupResponse& response, Injected error) {
  response.error_code = error.code;
  response.member_id = request.member_id;
}

void fill(const protocol::OffsetForLeaderEpochRequest& request, protocol::OffsetForLeaderEpochResponse& response,
          Injected error) {
  for (const auto& topic : request.topics) {
    auto& results = add_topic(topic, response.topics).partitions;
    for (const auto& partition : topic.partitions) {
      results.emplace_back().partition = partition.partition;
      results.back().error_code = error.code;
    }
  }
}

void fill(const protocol::AddPartitionsToTxnRequest& request, protocol::AddPartitionsToTxnResponse& response, Injected error) {
  constexpr std::int16_t first_with_transactions = 4;
  if (error.version >= first_with_transactions) response.error_code = error.code;
  for (const auto& topic : request.v3_and_below_topics) {
    auto& results = add_topic(topic, response.results_by_topic_v3_and_below).results_by_partition;
    for (const std::int32_t index : topic.partitions) {
      results.emplace_back().partition_index = index;
      results.back().partition_error_code = error.code;
    }
  }
}

void fill(const protocol::DescribeGroupsRequest& request, protocol::DescribeGroupsResponse& response, Injected error) {
  add_groups(request.groups, response.groups, error);
}

void fill(const protocol::DeleteGroupsRequest& request, protocol::DeleteGroupsResponse& response, Injected error) {
  add_groups(request.groups_names, response.results, error);
}

void fill(const protocol::ConsumerGroupDescribeRequest& request, protocol::ConsumerGroupDescribeResponse& response,
          Injected error) {
  add_groups(request.group_ids, response.groups, error);
}

void fill(const protocol::DescribeConfigsRequest& request, protocol::DescribeConfigsResponse& response, Injected error) {
  add_resources(request.resources, response.results, error);
}

void fill(const protocol::AlterReplicaLogDirsRequest& request, protocol::AlterReplicaLogDirsResponse& response,
          Injected error) {
  for (const auto& directory : request.dirs) {
    for (const auto& topic : directory.topics) {
      auto& result = response.results.emplace_back();
      result.topic_name = topic.name;
      for (const std::int32_t index : topic.partitions) add_partition(index, result.partitions, error);
    }
  }
}

void fill(const protocol::DescribeLogDirsRequest& /*request*/, protocol::DescribeLogDirsResponse& response, Injected error) {
  constexpr std::int16_t first_with_top_level_error = 3;
  (error.version >= first_with_top_level_error ? response.error_code : response.results.emplace_back().error_code) = error.code;
}

void fill(const protocol::ElectLeadersRequest& request, protocol::ElectLeadersResponse& response, Injected error) {
  if (error.version > 0) response.error_code = error.code;
  if (!request.topic_partitions) return;
  for (const auto& topic : *request.topic_partitions) {
    auto& results = add_topic(topic, response.replica_election_results).partition_result;
    for (const std::int32_t index : topic.partitions) {
      results.emplace_back().partition_id = index;
      results.back().error_code = error.code;
    }
  }
}

void fill(const protocol::DescribeProducersRequest& request, protocol::DescribeProducersResponse& response, Injected error) {
  for (const auto& topic : request.topics) {
    auto& results = add_topic(topic, response.topics).partitions;
    for (const std::int32_t index : topic.partition_indexes) add_partition(index, results, error);
  }
}

void fill(const protocol::DescribeTransactionsRequest& request, protocol::DescribeTransactionsResponse& response,
          Injected error) {
  for (const std::string& id : request.transactional_ids) {
    response.transaction_states.emplace_back().transactional_id = id;
    response.transaction_states.back().error_code = error.code;
  }
}

void fill(const protocol::DescribeTopicPartitionsRequest& request, protocol::DescribeTopicPartitionsResponse& response,
          Injected error) {
  for (const auto& topic : request.topics) add_topic(topic, response.topics).error_code = error.code;
}

void fill(const protocol::CreateTopicsRequest& request, protocol::CreateTopicsResponse& response, Injected error) {
  for (const auto& topic : request.topics) add_topic(topic, response.topics).error_code = error.code;
}

void fill(const protocol::CreatePartitionsRequest& request, protocol::CreatePartitionsResponse& response, Injected error) {
  for (const auto& topic : request.topics) add_topic(topic, response.results).error_code = error.code;
}

void fill(const protocol::DeleteTopicsRequest& request, protocol::DeleteTopicsResponse& response, Injected error) {
  for (const auto& topic : request.topics) add_topic(topic, response.responses);
  for (const std::string& name : request.topic_names) response.responses.emplace_back().name = name;
  for (auto& result : response.responses) result.error_code = error.code;
}

template <class Request>
ErrorResponse respond(auto& context, ErrorCode code) {
  Request request;
  if (!context.decode_body(request)) return {};
  if constexpr (requires { request.acks; }) {
    if (request.acks == 0) return {.disposition = Disposition::unanswered};  // as Kafka, which closes the connection
  }
  typename Request::Response response;
  fill(request, response, {.code = to_wire(code), .version = context.version});
  return {.disposition = context.answer(response)};
}

ErrorResponse respond_to_fetch(auto& context, ErrorCode code) {
  protocol::FetchRequest request;
  if (!context.decode_body(request)) return {};
  constexpr std::int16_t first_with_sessions = 7;
  const bool is_session_error = code == ErrorCode::fetch_session_id_not_found ||
                                code == ErrorCode::invalid_fetch_session_epoch ||
                                code == ErrorCode::fetch_session_topic_id_error;
  const bool is_incremental = request.session_epoch > 0;
  protocol::FetchResponse response;
  if (is_session_error && context.version >= first_with_sessions) {
    response.error_code = to_wire(code);
  } else if (is_incremental) {
    response.error_code = to_wire(ErrorCode::fetch_session_id_not_found);
  } else {
    fill(request, response, {.code = to_wire(code), .version = context.version});
  }
  return {.disposition = context.answer(response), .has_error = is_session_error || !response.responses.empty()};
}

// Clients ignore a Metadata response without brokers, so this edits the broker's own. No topic is created automatically.
ErrorResponse respond_to_metadata(RequestContext& context, const broker::ApiHandler& handler, ErrorCode code) {
  protocol::MetadataRequest request;
  if (!context.decode_body(request)) return {};
  if (context.version == 0 && request.topics && request.topics->empty()) request.topics.reset();
  request.allow_auto_topic_creation = false;
  constexpr std::int16_t first_without_creation = 4;
  const std::int16_t version = std::max(context.version, first_without_creation);
  ByteBuffer request_bytes;
  ByteBuffer response_bytes;
  protocol::Writer request_writer{request_bytes};
  if (!encode(request_writer, version, request)) return {};
  request_writer.finish();
  protocol::Reader body{request_bytes};
  protocol::Writer response_writer{response_bytes};
  RequestContext inner{.world = context.world,
                       .metrics = context.metrics,
                       .apis = context.apis,
                       .connection = context.connection,
                       .api_key = context.api_key,
                       .version = version,
                       .correlation_id = context.correlation_id,
                       .client_id = context.client_id,
                       .frame = request_bytes,
                       .body = body,
                       .response = response_writer,
                       .files = context.files,
                       .scratch = context.scratch,
                       .slot = context.slot};
  if (const Disposition done = handler.handle(inner); done != Disposition::respond) return {done, false};
  response_writer.finish();
  protocol::Reader reader{response_bytes};
  protocol::MetadataResponse response;
  if (!decode(reader, version, response)) return {};
  constexpr std::int16_t first_with_top_level_error = 13;
  if (code == ErrorCode::rebootstrap_required && version >= first_with_top_level_error) {
    response.error_code = to_wire(code);
    return {.disposition = context.answer(response)};
  }
  for (auto& topic : response.topics) {
    topic.error_code = to_wire(code);
    topic.partitions.clear();
  }
  return {.disposition = context.answer(response), .has_error = !response.topics.empty()};
}

// The part of `RequestContext` that `respond_without_handler` uses.
struct EncodedRequest {
  std::int16_t api_key;
  std::int16_t version;
  protocol::Reader& body;
  protocol::Writer& response;

  [[nodiscard]] bool decode_body(auto& request) { return decode(body, version, request).has_value(); }
  [[nodiscard]] Disposition answer(const auto& message) {
    return encode(response, version, message) ? Disposition::respond : Disposition::close;
  }
};

std::optional<ErrorResponse> respond_without_handler(auto& context, ErrorCode code) {
  using enum protocol::ApiKey;
  switch (static_cast<protocol::ApiKey>(context.api_key)) {
    case fetch: return respond_to_fetch(context, code);
    case produce: return respond<protocol::ProduceRequest>(context, code);
    case list_offsets: return respond<protocol::ListOffsetsRequest>(context, code);
    case offset_commit: return respond<protocol::OffsetCommitRequest>(context, code);
    case offset_fetch: return respond<protocol::OffsetFetchRequest>(context, code);
    case find_coordinator: return respond<protocol::FindCoordinatorRequest>(context, code);
    case join_group: return respond<protocol::JoinGroupRequest>(context, code);
    case heartbeat: return respond<protocol::HeartbeatRequest>(context, code);
    case leave_group: return respond<protocol::LeaveGroupRequest>(context, code);
    case sync_group: return respond<protocol::SyncGroupRequest>(context, code);
    case describe_groups: return respond<protocol::DescribeGroupsRequest>(context, code);
    case list_groups: return respond<protocol::ListGroupsRequest>(context, code);
    case api_versions: return respond<protocol::ApiVersionsRequest>(context, code);
    case delete_records: return respond<protocol::DeleteRecordsRequest>(context, code);
    case init_producer_id: return respond<protocol::InitProducerIdRequest>(context, code);
    case offset_for_leader_epoch: return respond<protocol::OffsetForLeaderEpochRequest>(context, code);
    case add_partitions_to_txn: return respond<protocol::AddPartitionsToTxnRequest>(context, code);
    case add_offsets_to_txn: return respond<protocol::AddOffsetsToTxnRequest>(context, code);
    case end_txn: return respond<protocol::EndTxnRequest>(context, code);
    case txn_offset_commit: return respond<protocol::TxnOffsetCommitRequest>(context, code);
    case describe_configs: return respond<protocol::DescribeConfigsRequest>(context, code);
    case alter_replica_log_dirs: return respond<protocol::AlterReplicaLogDirsRequest>(context, code);
    case describe_log_dirs: return respond<protocol::DescribeLogDirsRequest>(context, code);
    case delete_groups: return respond<protocol::DeleteGroupsRequest>(context, code);
    case elect_leaders: return respond<protocol::ElectLeadersRequest>(context, code);
    case offset_delete: return respond<protocol::OffsetDeleteRequest>(context, code);
    case describe_cluster: return respond<protocol::DescribeClusterRequest>(context, code);
    case describe_producers: return respond<protocol::DescribeProducersRequest>(context, code);
    case describe_transactions: return respond<protocol::DescribeTransactionsRequest>(context, code);
    case list_transactions: return respond<protocol::ListTransactionsRequest>(context, code);
    case consumer_group_heartbeat: return respond<protocol::ConsumerGroupHeartbeatRequest>(context, code);
    case consumer_group_describe: return respond<protocol::ConsumerGroupDescribeRequest>(context, code);
    case list_config_resources: return respond<protocol::ListConfigResourcesRequest>(context, code);
    case describe_topic_partitions: return respond<protocol::DescribeTopicPartitionsRequest>(context, code);
    default: return std::nullopt;
  }
}

// Adds the APIs that a simulated broker rejects with its handler, or does not serve.
std::optional<ErrorResponse> respond_without_broker(EncodedRequest& context, ErrorCode code) {
  using enum protocol::ApiKey;
  switch (static_cast<protocol::ApiKey>(context.api_key)) {
    case create_topics: return respond<protocol::CreateTopicsRequest>(context, code);
    case delete_topics: return respond<protocol::DeleteTopicsRequest>(context, code);
    case create_partitions: return respond<protocol::CreatePartitionsRequest>(context, code);
    case alter_configs: return respond<protocol::AlterConfigsRequest>(context, code);
    case incremental_alter_configs: return respond<protocol::IncrementalAlterConfigsRequest>(context, code);
    case share_fetch: return respond<protocol::ShareFetchRequest>(context, code);
    case share_group_heartbeat: return respond<protocol::ShareGroupHeartbeatRequest>(context, code);
    default: return respond_without_handler(context, code);
  }
}

}  // namespace
}  // namespace error_responses

protocol::ErrorCode retriable_error_of(std::int16_t api_key) { return client_api_of(api_key).retriable_error; }

ErrorResponse respond_with_error(broker::RequestContext& context, const broker::ApiHandler& handler, protocol::ErrorCode code) {
  if (context.api_key == protocol::MetadataRequest::api_key)
    return error_responses::respond_to_metadata(context, handler, code);
  if (const auto response = error_responses::respond_without_handler(context, code)) return *response;
  SQUALL_ASSERT(handler.refuse != nullptr, "the other client APIs are forwarded, and have an error response for that");
  return {.disposition = handler.refuse(context, code)};
}

bool can_encode_error_response(std::int16_t api_key) {
  ByteBuffer unused;
  protocol::Reader body{ByteView{}};
  protocol::Writer writer{unused};
  error_responses::EncodedRequest empty{api_key, 0, body, writer};
  return error_responses::respond_without_broker(empty, retriable_error_of(api_key)).has_value();
}

ErrorResponse encode_error_response(ByteView request, protocol::ErrorCode code, ByteBuffer& response) {
  protocol::Reader reader{request};
  protocol::RequestHeader header;
  if (!protocol::decode_request_header(reader, header)) return {};
  protocol::Writer writer{response};
  error_responses::EncodedRequest context{header.request_api_key, header.request_api_version, reader, writer};
  const protocol::ResponseHeader head{.correlation_id = header.correlation_id};
  if (!encode(writer, protocol::response_header_version(context.api_key, context.version), head)) return {};
  const auto result = error_responses::respond_without_broker(context, code);
  writer.finish();
  return result.value_or(ErrorResponse{});
}

}  // namespace squall::scenarios
