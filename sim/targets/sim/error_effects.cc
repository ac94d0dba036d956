#include "sim/targets/sim/error_effects.h"

#include <algorithm>
#include <concepts>
#include <type_traits>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/protocol/messages/add_offsets_to_txn.h"
#include "core/protocol/messages/add_partitions_to_txn.h"
#include "core/protocol/messages/alter_configs.h"
#include "core/protocol/messages/consumer_group_heartbeat.h"
#include "core/protocol/messages/create_partitions.h"
#include "core/protocol/messages/create_topics.h"
#include "core/protocol/messages/delete_records.h"
#include "core/protocol/messages/delete_topics.h"
#include "core/protocol/messages/end_txn.h"
#include "core/protocol/messages/fetch.h"
#include "core/protocol/messages/heartbeat.h"
#include "core/protocol/messages/incremental_alter_configs.h"
#include "core/protocol/messages/init_producer_id.h"
#include "core/protocol/messages/join_group.h"
#include "core/protocol/messages/leave_group.h"
#include "core/protocol/messages/list_offsets.h"
#include "core/protocol/messages/metadata.h"
#include "core/protocol/messages/offset_commit.h"
#include "core/protocol/messages/offset_fetch.h"
#include "core/protocol/messages/offset_for_leader_epoch.h"
#include "core/protocol/messages/produce.h"
#include "core/protocol/messages/share_acknowledge.h"
#include "core/protocol/messages/share_fetch.h"
#include "core/protocol/messages/share_group_heartbeat.h"
#include "core/protocol/messages/sync_group.h"
#include "core/protocol/messages/txn_offset_commit.h"
#include "core/protocol/record_batch.h"
#include "core/protocol/request.h"

namespace squall::scenarios {
namespace error_effects {
namespace {

using broker::Disposition;
using protocol::ErrorCode;

constexpr std::int32_t throttle_ms = 500;
constexpr std::int32_t final_epoch = -1;  // ends a session or a membership

// Calls `visit` for each innermost result of a response: a partition, or else a topic or resource.
template <class Node, class Visit>
void for_each_result(Node& node, const Visit& visit) {
  bool is_leaf = true;
  [[maybe_unused]] const auto descend = [&](auto& children) {
    is_leaf = false;
    for (auto& child : children) for_each_result(child, visit);
  };
  if constexpr (requires { node.groups; }) descend(node.groups);
  if constexpr (requires { node.topics; }) descend(node.topics);
  if constexpr (requires { node.responses; }) descend(node.responses);
  if constexpr (requires { node.results; }) descend(node.results);
  if constexpr (requires { node.partitions; }) descend(node.partitions);
  if constexpr (requires { node.partition_responses; }) descend(node.partition_responses);
  if constexpr (requires { node.results_by_topic_v3_and_below; }) descend(node.results_by_topic_v3_and_below);
  if constexpr (requires { node.results_by_partition; }) descend(node.results_by_partition);
  if constexpr (requires { node.members.front().error_code; }) descend(node.members);
  if constexpr (requires { node.partition_error_code; }) visit(node, node.partition_error_code);
  if constexpr (requires { node.error_code; }) {
    if (is_leaf) visit(node, node.error_code);
  }
}

bool has_error(auto& response) {
  bool found = false;
  if constexpr (requires { response.error_code; }) found = response.error_code != 0;
  for_each_result(response, [&](auto& /*result*/, std::int16_t code) { found = found || code != 0; });
  return found;
}

// Removes what Kafka does not return with an error. An appended batch keeps its offset.
void clear_result([[maybe_unused]] auto& result) {
  if constexpr (requires { result.high_watermark; }) {
    result.high_watermark = result.last_stable_offset = result.log_start_offset = result.preferred_read_replica = -1;
    result.aborted_transactions.reset();
    result.records = {};
  }
  if constexpr (requires { result.timestamp; }) result.timestamp = result.offset = result.leader_epoch = -1;
  if constexpr (requires { result.end_offset; }) result.end_offset = result.leader_epoch = -1;
  if constexpr (requires { result.committed_offset; }) result.committed_offset = result.committed_leader_epoch = -1;
  if constexpr (requires { result.leader_id; }) result.leader_id = -1;
}

// Cuts the last batch in half. Kafka always returns the first one whole.
bool cut_last_batch(ByteView& records) {
  std::size_t last = 0;
  for (std::size_t at = 0; at + protocol::batch_header_bytes <= records.size();
       at += protocol::RecordBatchView{records.subspan(at)}.size_bytes()) {
    last = at;
  }
  if (last > 0) records = records.first(last + ((records.size() - last) / 2));
  return last > 0;
}

// Empty unless the sender is in a group.
std::string member_of([[maybe_unused]] const auto& request) {
  if constexpr (requires { request.member_epoch; }) {
    if (request.member_epoch <= 0) return {};
  }
  if constexpr (requires { request.members; }) {
    if (!request.members.empty()) return request.members.front().member_id;
  }
  if constexpr (requires { request.member_id.empty(); }) return request.member_id;
  return {};
}

// An incremental fetch may list no partition, and then shows nothing about those of its session.
bool all_partitions([[maybe_unused]] const auto& request, const auto& test) {
  return !request.topics.empty() &&
         std::ranges::all_of(request.topics, [&](const auto& topic) { return std::ranges::all_of(topic.partitions, test); });
}

bool meets_condition(const ApiError& row, const auto& request) {
  using enum ErrorCondition;
  if constexpr (requires { request.acks; }) {
    return row.condition == acks_all ? request.acks == -1 : request.acks != 0 || row.effect == ErrorEffect::rejected;
  }
  if constexpr (requires { request.topics.front().partitions.front().current_leader_epoch; }) {
    if (row.code == ErrorCode::unknown_leader_epoch)
      return all_partitions(request, [](const auto& one) { return one.current_leader_epoch >= 0; });
  }
  if constexpr (requires { request.topics.front().partitions.front().timestamp; }) {
    // The earliest offset does not depend on the high watermark.
    if (row.code == ErrorCode::offset_not_available || row.code == ErrorCode::leader_not_available)
      return all_partitions(request, [](const auto& one) { return one.timestamp >= -1; });
  }
  if constexpr (requires { request.transaction_timeout_ms; }) return row.condition != transactional || request.transactional_id;
  if constexpr (requires { request.groups.front().member_epoch; }) {
    if (row.condition == member) return request.groups.size() == 1 && request.groups.front().member_epoch > 0;
  }
  if constexpr (requires { request.require_stable; }) return row.condition != stable_offsets || request.require_stable;
  if constexpr (requires { request.session_epoch; }) return row.condition != in_session || request.session_epoch > 0;
  if constexpr (requires { request.share_session_epoch; })
    return row.condition == in_session ? request.share_session_epoch > 0 : request.share_session_epoch == 0;
  if (row.code == ErrorCode::illegal_generation || row.code == ErrorCode::stale_member_epoch) {
    // Only the member id of a classic group has a prefix before its UUID, which has 22 or 36 characters.
    const std::string id = member_of(request);
    const bool is_classic = id.size() > 22 && (id.size() != 36 || id[8] != '-' || id[23] != '-');
    return !id.empty() && is_classic == (row.code == ErrorCode::illegal_generation);
  }
  return row.condition != member || !member_of(request).empty();
}

// Calls `visit` with the decoded request, unless all rows of its API reject any request as a whole. False: it cannot be
// decoded.
bool with_request(const FaultedRequestHead& head, const auto& visit) {
  protocol::Reader reader{head.frame};
  protocol::RequestHeader header;
  if (!protocol::api_info(head.api_key)->served().contains(head.version) || !protocol::decode_request_header(reader, header))
    return false;
  const auto decode_as = [&]<class Request>(std::type_identity<Request>) {
    if (head.api_key != Request::api_key) return true;
    Request request;
    if (!decode(reader, head.version, request)) return false;
    visit(request);
    return true;
  };
  return [&]<class... Requests>() {
    return (decode_as(std::type_identity<Requests>{}) && ...);
  }.template operator()<protocol::ProduceRequest, protocol::FetchRequest, protocol::ListOffsetsRequest,
                        protocol::MetadataRequest, protocol::OffsetForLeaderEpochRequest, protocol::OffsetCommitRequest,
                        protocol::OffsetFetchRequest, protocol::JoinGroupRequest, protocol::SyncGroupRequest,
                        protocol::HeartbeatRequest, protocol::LeaveGroupRequest, protocol::ConsumerGroupHeartbeatRequest,
                        protocol::ShareGroupHeartbeatRequest, protocol::ShareFetchRequest, protocol::ShareAcknowledgeRequest,
                        protocol::InitProducerIdRequest, protocol::AddPartitionsToTxnRequest, protocol::AddOffsetsToTxnRequest,
                        protocol::TxnOffsetCommitRequest, protocol::EndTxnRequest, protocol::CreateTopicsRequest,
                        protocol::DeleteTopicsRequest, protocol::CreatePartitionsRequest, protocol::AlterConfigsRequest,
                        protocol::IncrementalAlterConfigsRequest, protocol::DeleteRecordsRequest>();
}

class Injection {
 public:
  Injection(const ApiError& row, std::optional<std::size_t> only, const FaultedRequestHead& head, FaultedRequest& channel)
      : row_{row}, only_{only}, head_{head}, channel_{channel} {}

  template <class Request>
  [[nodiscard]] ErrorResponse run(Request& request) {
    using enum ErrorEffect;
    if (row_.effect == rejected) {
      if constexpr (std::same_as<Request, protocol::ProduceRequest>) return reject_append(request);
      if (!row_.is_per_partition && row_.api != protocol::ApiKey::metadata) return reject();
    }
    const bool changes_state = row_.effect == evicted || row_.effect == session_lost || row_.effect == fenced;
    if (changes_state) change_state(request);
    typename Request::Response response;
    if (!call(head_.frame, response)) return {Disposition::unanswered, false};
    if (changes_state) return respond(response, has_error(response));
    if (row_.is_per_partition) return respond(response, fail_partitions(response));
    if (has_error(response)) return respond(response, false);
    return row_.effect == applied ? reject() : respond(response, reshape(request, response));
  }

  [[nodiscard]] ErrorResponse reject() {
    ByteBuffer frame;
    const ErrorResponse response = encode_error_response(head_.frame, row_.code, frame);
    if (response.disposition == Disposition::respond) channel_.respond(frame);
    return response;
  }

 private:
  [[nodiscard]] static ByteBuffer frame_of(std::int16_t header_version, const auto& header, std::int16_t version,
                                           const auto& body) {
    ByteBuffer frame;
    protocol::Writer writer{frame};
    const bool is_encoded = encode(writer, header_version, header) && encode(writer, version, body);
    SQUALL_ASSERT(is_encoded, "an effect sets only fields that the version has");
    writer.finish();
    return frame;
  }

  template <class Request>
  [[nodiscard]] ByteBuffer request_frame(const Request& request, std::int16_t version, std::string_view client_id) const {
    protocol::RequestHeader header;
    header.request_api_key = Request::api_key;
    header.request_api_version = version;
    header.correlation_id = head_.correlation_id;
    header.client_id = client_id;
    return frame_of(protocol::request_header_version(Request::api_key, version), header, version, request);
  }

  void send_own(const auto& request, std::int16_t version) {
    static_cast<void>(channel_.exchange(request_frame(request, version, effect_client_id)));
  }

  [[nodiscard]] std::int16_t header_version() const { return protocol::response_header_version(head_.api_key, head_.version); }

  [[nodiscard]] bool call(ByteView request, auto& response) {
    received_ = channel_.exchange(request);
    protocol::Reader reader{received_};
    protocol::ResponseHeader header;
    return decode(reader, header_version(), header) && decode(reader, head_.version, response);
  }

  [[nodiscard]] ErrorResponse respond(const auto& response, bool had_effect) {
    channel_.respond(
        frame_of(header_version(), protocol::ResponseHeader{.correlation_id = head_.correlation_id}, head_.version, response));
    return {Disposition::respond, had_effect};
  }

  // Ends the sender's session or membership, or bumps its epoch.
  template <class Request>
  void change_state([[maybe_unused]] const Request& request) {
    if constexpr (requires { request.session_epoch; }) {
      Request close;
      close.session_id = request.session_id;
      close.session_epoch = final_epoch;
      send_own(close, head_.version);
    } else if constexpr (requires { request.share_session_epoch; }) {
      protocol::ShareAcknowledgeRequest close;
      close.group_id = request.group_id;
      close.member_id = request.member_id;
      close.share_session_epoch = final_epoch;
      send_own(close, 1);
    } else if constexpr (requires { request.member_epoch; }) {
      Request leave;
      leave.group_id = request.group_id;
      leave.member_id = request.member_id;
      leave.member_epoch = final_epoch;
      send_own(leave, head_.version);
    } else if constexpr (requires { request.member_id; }) {
      protocol::LeaveGroupRequest leave;
      leave.group_id = request.group_id;
      leave.member_id = member_of(request);
      send_own(leave, 2);
    } else if constexpr (requires { request.producer_epoch; }) {
      protocol::InitProducerIdRequest init;
      init.transactional_id = request.transactional_id;
      init.transaction_timeout_ms = 10'000;
      send_own(init, 2);
    }
  }

  [[nodiscard]] bool fail_partitions(auto& response) const {
    std::size_t count = 0;
    for_each_result(response, [&](auto& /*result*/, std::int16_t code) { count += code == 0 ? 1 : 0; });
    if (count == 0) return false;
    std::size_t index = 0;
    for_each_result(response, [&](auto& result, std::int16_t& code) {
      if (code != 0 || (only_ && *only_ % count != index++)) return;
      code = to_wire(row_.code);
      clear_result(result);
    });
    return true;
  }

  // The broker gets the request without the rejected partition.
  [[nodiscard]] ErrorResponse reject_append(protocol::ProduceRequest& request) {
    auto& topics = request.topic_data;
    if (!only_ || request.acks == 0 || topics.empty()) return reject();
    auto& topic = topics[*only_ % topics.size()];
    auto& partitions = topic.partition_data;
    if (partitions.empty() || topics.size() + partitions.size() == 2) return reject();
    const auto chosen = partitions.begin() + static_cast<std::ptrdiff_t>(*only_ / topics.size() % partitions.size());
    const std::int32_t index = chosen->index;
    partitions.erase(chosen);
    protocol::ProduceResponse response;
    if (!call(request_frame(request, head_.version, head_.client_id), response)) return {Disposition::unanswered, false};
    const auto found = std::ranges::find_if(
        response.responses, [&](const auto& one) { return one.name == topic.name && one.topic_id == topic.topic_id; });
    auto& results = found != response.responses.end() ? *found : response.responses.emplace_back();
    results.name = topic.name;
    results.topic_id = topic.topic_id;
    auto& result = results.partition_responses.emplace_back();
    result.index = index;
    result.error_code = to_wire(row_.code);
    result.base_offset = -1;
    return respond(response, true);
  }

  // Throttles or truncates a successful response, or hides its topics.
  template <class Request>
  [[nodiscard]] bool reshape([[maybe_unused]] const Request& request, typename Request::Response& response) const {
    if constexpr (std::same_as<Request, protocol::MetadataRequest>) {
      if (!request.topics || request.topics->empty()) return false;
      for (auto& topic : response.topics) {
        topic.error_code = to_wire(row_.code);
        topic.topic_id = {};
        topic.partitions.clear();
      }
      return true;
    }
    if constexpr (std::same_as<Request, protocol::FetchRequest>) {
      if (row_.effect == ErrorEffect::truncated) {
        return std::ranges::any_of(response.responses, [](auto& topic) {
          return std::ranges::any_of(topic.partitions, [](auto& one) { return cut_last_batch(one.records.bytes); });
        });
      }
      response.responses.clear();
      if (request.session_epoch <= 0) response.session_id = 0;
    }
    response.throttle_time_ms = throttle_ms;
    return true;
  }

  const ApiError& row_;
  std::optional<std::size_t> only_;
  const FaultedRequestHead& head_;
  FaultedRequest& channel_;
  ByteBuffer received_;  // decoded records point into it
};

}  // namespace
}  // namespace error_effects

bool can_get_error(const ApiError& row, const FaultedRequestHead& head) {
  if (row.closes_connection()) return true;
  bool is_met = true;
  const auto check = [&](const auto& request) { is_met = error_effects::meets_condition(row, request); };
  return row.versions.contains(head.version) && error_effects::with_request(head, check) && is_met;
}

InjectedError inject_error(const ApiError& row, std::optional<std::size_t> only, const FaultedRequestHead& head,
                           FaultedRequest& request) {
  if (row.closes_connection()) {
    if (row.effect == ErrorEffect::applied) static_cast<void>(request.apply());
    return {.response = {.disposition = broker::Disposition::unanswered}};
  }
  // A handler may free the frame.
  const ByteBuffer frame{head.frame.begin(), head.frame.end()};
  const std::string client_id{head.client_id};
  const FaultedRequestHead copy{head.api_key, head.version, head.correlation_id, client_id, frame};
  error_effects::Injection injection{row, only, copy, request};
  std::optional<InjectedError> result;
  error_effects::with_request(copy, [&](auto& decoded) {
    result = {.response = injection.run(decoded)};
    if constexpr (requires { decoded.timeout_ms; }) {
      if (row.code == protocol::ErrorCode::request_timed_out) result->delay = std::chrono::milliseconds{decoded.timeout_ms};
    }
  });
  if (result) return *result;
  SQUALL_ASSERT(row.effect == ErrorEffect::rejected && !row.is_per_partition, "with_request lists the APIs of all other rows");
  return {.response = injection.reject()};
}

}  // namespace squall::scenarios
