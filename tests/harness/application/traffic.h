// Plays both sides of Kafka connections to a TrafficMonitor. All traffic is for partition 0 of one topic.
#pragma once

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "core/protocol/api.h"
#include "core/protocol/error_code.h"
#include "core/protocol/framing.h"
#include "core/protocol/messages/consumer_group_heartbeat.h"
#include "core/protocol/messages/consumer_protocol.h"
#include "core/protocol/messages/delete_topics.h"
#include "core/protocol/messages/end_txn.h"
#include "core/protocol/messages/fetch.h"
#include "core/protocol/messages/headers.h"
#include "core/protocol/messages/heartbeat.h"
#include "core/protocol/messages/init_producer_id.h"
#include "core/protocol/messages/join_group.h"
#include "core/protocol/messages/leave_group.h"
#include "core/protocol/messages/list_offsets.h"
#include "core/protocol/messages/metadata.h"
#include "core/protocol/messages/offset_commit.h"
#include "core/protocol/messages/produce.h"
#include "core/protocol/messages/sync_group.h"
#include "core/protocol/record_batch_builder.h"
#include "sim/features/applications/traffic/traffic_monitor.h"

namespace squall::scenarios::traffic {

using protocol::ErrorCode;
// Each character is the value of one record.
using Values = std::string_view;
using Names = std::vector<std::string>;

inline constexpr Uuid topic_id{7, 7};

class Traffic : public ::testing::Test {
 protected:
  struct Frame {
    TrafficConnectionId connection = 0;
    bool is_request = true;
    ByteBuffer bytes;
  };

  template <class Request>
  std::int32_t send(const Request& request, std::int16_t version) {
    protocol::RequestHeader header;
    header.request_api_key = Request::api_key;
    header.request_api_version = version;
    header.correlation_id = ++correlation_id;
    header.client_id = client_id;
    deliver(true, header, protocol::request_header_version(Request::api_key, version), request, version);
    return correlation_id;
  }

  template <class Response>
  void respond(std::int32_t id, const Response& response, std::int16_t version) {
    protocol::ResponseHeader header;
    header.correlation_id = id;
    deliver(false, header, protocol::response_header_version(Response::api_key, version), response, version);
  }

  template <class Request>
  void call(const Request& request, const typename Request::Response& response, std::int16_t version) {
    respond(send(request, version), response, version);
  }

  template <class Header, class Body>
  void deliver(bool is_request, const Header& header, std::int16_t header_version, const Body& body, std::int16_t version) {
    ByteBuffer bytes;
    {
      protocol::Writer writer{bytes};
      EXPECT_TRUE(encode(writer, header_version, header) && encode(writer, version, body));
    }
    now += std::chrono::milliseconds{1};
    replay(monitor, frames.emplace_back(connection, is_request, bytes));
  }

  void replay(TrafficMonitor& to, const Frame& frame) const {
    if (frame.is_request) return to.request(frame.connection, source, NodeId{1}, frame.bytes, now);
    to.response(frame.connection, frame.bytes, now);
  }

  void reconnect() { monitor.closed(connection++, now); }

  ByteBuffer batch(Values values, std::int64_t base = 0) {
    protocol::BatchOptions options;
    options.codec = codec;
    options.base_offset = Offset{base};
    if (transactional_id || is_idempotent) {
      options.transactional = transactional_id.has_value();
      options.producer_id = ProducerId{1};
      options.producer_epoch = ProducerEpoch{0};
      options.base_sequence = sequence;
    }
    protocol::RecordBatchBuilder builder;
    builder.start(options);
    for (std::size_t at = 0; at < values.size(); ++at)
      builder.append(timestamp_ms, std::nullopt, as_bytes(values.substr(at, 1)));
    const MutableBytes bytes = builder.finish(compressor);
    return {bytes.begin(), bytes.end()};
  }

  void store(Values values, std::int64_t base) {
    log.batches.push_back(parse_logged_batches(batch(values, base)).at(0));
    log.end = base + std::ssize(values);
  }

  void metadata(Uuid id = topic_id) {
    protocol::MetadataResponse response;
    response.topics.emplace_back().name = "t";
    response.topics[0].topic_id = id;
    call(protocol::MetadataRequest{}, response, 12);
  }

  std::int32_t produce(Values values) {
    const ByteBuffer records = batch(values);
    protocol::ProduceRequest request;
    request.acks = acks;
    request.transactional_id = transactional_id;
    request.topic_data = {{output, topic_id, {{0, protocol::Records::of(records)}}}};
    return send(request, produce_version);
  }

  void acknowledge(std::int32_t id, std::int64_t offset, ErrorCode error = ErrorCode::none) {
    protocol::ProduceResponse response;
    auto& result = response.responses.emplace_back(output, topic_id).partition_responses.emplace_back();
    result.error_code = protocol::to_wire(error);
    result.base_offset = offset;
    result.log_start_offset = log.start;
    respond(id, response, produce_version);
  }

  void init_transactions() {
    protocol::InitProducerIdRequest request;
    request.transactional_id = transactional_id = "tx";
    request.transaction_timeout_ms = 5'000;
    call(request, {}, 4);
  }

  void end_transaction(bool commit) {
    protocol::EndTxnRequest request;
    request.transactional_id = "tx";
    request.committed = commit;
    call(request, {}, 3);
  }

  // With a poll interval of 10 s and a session timeout of 6 s.
  void join(bool gets_partition = true) {
    protocol::JoinGroupRequest request;
    request.group_id = group;
    request.protocol_type = "consumer";
    request.session_timeout_ms = 6'000;
    request.rebalance_timeout_ms = 10'000;
    protocol::ConsumerProtocolSubscription subscription;
    subscription.topics = {"t"};
    {
      protocol::Writer writer{request.protocols.emplace_back().metadata};
      EXPECT_TRUE(protocol::encode_versioned(writer, 0, subscription));
    }
    protocol::JoinGroupResponse joined;
    joined.member_id = member;
    joined.generation_id = correlation_id;
    joined.protocol_name = "range";
    call(request, joined, 5);
    protocol::SyncGroupRequest sync;
    sync.group_id = group;
    sync.member_id = member;
    protocol::SyncGroupResponse synced;
    protocol::ConsumerProtocolAssignment assignment;
    if (gets_partition) assignment.assigned_partitions = {{"t", {0}}};
    {
      protocol::Writer writer{synced.assignment};
      EXPECT_TRUE(protocol::encode_versioned(writer, 0, assignment));
    }
    call(sync, synced, 3);
  }

  void leave(std::optional<std::string> reason = std::nullopt) {
    protocol::LeaveGroupRequest request;
    request.group_id = group;
    request.members = {{member, std::nullopt, std::move(reason)}};
    call(request, {}, 5);
  }

  void heartbeat(ErrorCode error = ErrorCode::none) {
    protocol::HeartbeatRequest request;
    request.group_id = group;
    request.member_id = member;
    call(request, {0, protocol::to_wire(error)}, 3);
  }

  // KIP-848. Epoch 0 joins and gets the partition.
  void consumer_heartbeat(std::int32_t epoch) {
    protocol::ConsumerGroupHeartbeatRequest request;
    request.group_id = group;
    request.member_id = member;
    request.member_epoch = epoch;
    request.rebalance_timeout_ms = 10'000;
    protocol::ConsumerGroupHeartbeatResponse response;
    if (epoch == 0) response.assignment.emplace().topic_partitions = {{topic_id, {0}}};
    call(request, response, 1);
  }

  // Without `offset`, an incremental fetch that lists no partition.
  void fetch(std::optional<std::int64_t> offset, std::size_t records, ErrorCode error = ErrorCode::none) {
    protocol::FetchRequest request;
    request.session_epoch = offset ? 0 : 1;
    if (offset) request.topics.emplace_back("t", topic_id).partitions.emplace_back().fetch_offset = *offset;
    const ByteBuffer bytes = records == 0 ? ByteBuffer{} : batch(std::string(records, 'x'), offset.value_or(0));
    protocol::FetchResponse response;
    auto& data = response.responses.emplace_back("t", topic_id).partitions.emplace_back();
    data.error_code = protocol::to_wire(error);
    data.records = protocol::Records::of(bytes);
    call(request, response, fetch_version);
  }

  void list_offsets(std::int64_t offset, bool is_latest = false) {
    protocol::ListOffsetsRequest request;
    request.topics.emplace_back("t").partitions.emplace_back().timestamp = is_latest ? -1 : -2;
    protocol::ListOffsetsResponse response;
    response.topics.emplace_back("t").partitions.emplace_back().offset = offset;
    call(request, response, 5);
  }

  void commit(std::int64_t offset, ErrorCode error = ErrorCode::none) {
    protocol::OffsetCommitRequest request;
    request.group_id = group;
    request.member_id = member;
    request.topics.emplace_back("t").partitions.emplace_back().committed_offset = offset;
    protocol::OffsetCommitResponse response;
    response.topics.emplace_back("t").partitions.emplace_back().error_code = protocol::to_wire(error);
    call(request, response, 8);
  }

  [[nodiscard]] ApplicationReport report() const {
    return monitor.report([this](const NamedPartition&) { return std::optional{log}; }, now);
  }

  // "NAME CLIENT COUNT" for each.
  [[nodiscard]] Names findings() const {
    Names names;
    for (const ApplicationFinding& one : report().findings) {
      names.push_back(fmt::format("{} {} {}", info_of(one.kind).name, one.client_id, one.count));
    }
    return names;
  }

  TrafficMonitor monitor;
  TrafficSource source;
  FinalLog log;
  std::vector<Frame> frames;
  Instant now{std::chrono::seconds{100}};
  TrafficConnectionId connection = 1;
  std::int32_t correlation_id = 0;
  std::string client_id = "app";
  std::string output = "t";  // the topic of Produce requests
  std::string group = "g";
  std::string member = "m1";
  std::optional<std::string> transactional_id;
  bool is_idempotent = false;
  std::int32_t sequence = 0;
  std::int16_t acks = 1;
  std::int16_t produce_version = 7;
  std::int16_t fetch_version = 11;
  std::int64_t timestamp_ms = 1'000;
  protocol::Codec codec = protocol::Codec::none;
  protocol::Compressor compressor;
};

}  // namespace squall::scenarios::traffic
