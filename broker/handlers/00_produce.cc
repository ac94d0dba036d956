// Produce: appends each partition's batch, and answers once it is as safe as `acks` asks.
#include <algorithm>
#include <utility>

#include "broker/control/control_plane.h"
#include "broker/groups/core/coordinator_key.h"
#include "broker/handlers/handler.h"
#include "broker/handlers/internal_topics.h"
#include "broker/handlers/produce_verification.h"
#include "broker/node/node_status.h"
#include "broker/partition/recompress.h"
#include "broker/partition/topic_lookup.h"
#include "protocol/messages/produce.h"
#include "protocol/record_batch.h"
#include "runtime/cost.h"
#include "runtime/deadline.h"

namespace squall::broker {
namespace produce_api {
namespace {

using protocol::ErrorCode;
using PartitionData = protocol::ProduceRequest::PartitionProduceData;
using PartitionAnswer = protocol::ProduceResponse::PartitionProduceResponse;

struct Waiting {
  PartitionRef partition;
  PartitionAnswer* answer = nullptr;
  std::uint64_t leadership = 0;  // in which it was appended
  Offset end;                    // acks=all: the high watermark must reach it
  LeaderEpoch epoch;             // of the append
};

struct SequenceGap {
  PartitionRef partition;
  PartitionAnswer* answer = nullptr;
  LeaderEpoch epoch;  // in which it was found
};

struct ProduceCall {
  RequestContext& context;
  const PartitionLookup& partitions;
  NodeStatus& status;
  ControlPlane& control;
  protocol::Compressor& compressor;
  protocol::ProduceRequest& request;
  protocol::ProduceResponse& response;
  std::vector<Waiting> waiting;
  std::vector<SequenceGap> gaps;
  ProduceVerification verification{};
  bool any_error = false;
};

void refuse(PartitionAnswer& answer, ErrorCode code, std::string_view message) {
  answer.error_code = wire(code);
  answer.base_offset = -1;
  if (!message.empty()) answer.error_message = std::string{message};
}

// From version 3 on: one batch, of format 2, nothing else (ProduceRequest.validateRecords).
ErrorCode check_records(std::int16_t version, const protocol::Records& records, std::string_view& why) {
  if (records.is_null || records.bytes.empty()) {
    why = "Produce requests must have a record batch.";
    return ErrorCode::invalid_record;
  }
  protocol::BatchCursor cursor{records.bytes};
  protocol::RecordBatchView batch;
  if (!cursor.next(batch)) {
    why = "The record batch is malformed.";
    const bool is_invalid =
        cursor.error() == protocol::BatchError::old_magic || cursor.error() == protocol::BatchError::truncated;
    return is_invalid ? ErrorCode::invalid_record : ErrorCode::corrupt_message;
  }
  if (!cursor.rest().empty()) {
    why = "Produce requests must contain exactly one record batch per partition.";
    return ErrorCode::invalid_record;
  }
  constexpr std::int16_t first_with_zstd = 7;
  if (batch.codec() == protocol::Codec::zstd && version < first_with_zstd) {
    why = "Produce requests below version 7 cannot carry zstd.";
    return ErrorCode::unsupported_compression_type;
  }
  if (batch.base_offset() != Offset{0}) {
    why = "The base offset of a produced batch must be 0.";
    return ErrorCode::invalid_record;
  }
  // A batch with a wrong checksum is left to the log, which returns a retriable error.
  if (batch.codec() == protocol::Codec::lz4 && protocol::is_unportable_lz4(batch.payload()) && batch.validate()) {
    why = "Java consumers cannot read this LZ4 data: a batch must be one frame of independent blocks, without a dictionary.";
    return ErrorCode::invalid_record;
  }
  return ErrorCode::none;
}

void note_append_error(PartitionAnswer& answer, const log::AppendError& error) {
  refuse(answer, error_code_of(error.code), error.message);
  for (const log::RecordError& record : error.record_errors) {
    answer.record_errors.push_back({.batch_index = record.batch_index, .batch_index_error_message = record.message});
  }
}

TopicNaming naming_of(const RequestContext& context) {
  constexpr std::int16_t first_with_topic_ids = 13;
  return context.version >= first_with_topic_ids ? TopicNaming::by_id : TopicNaming::by_name;
}

// The first records of many partitions would else wait for the files of one after the other.
void make_files(const ProduceCall& call) {
  std::vector<std::shared_ptr<log::Log>> logs;
  for (const auto& topic : call.request.topic_data) {
    for (const PartitionData& data : topic.partition_data) {
      const auto found = find_partition(call.partitions, naming_of(call.context), topic.name, topic.topic_id, data.index);
      if (found.partition != nullptr && found.partition->leads()) logs.push_back(found.partition->log().shared_from_this());
    }
  }
  log::make_files(call.context.world, std::move(logs));
}

void count_append(const ProduceCall& call, Partition& partition, const log::AppendInfo& appended, std::uint64_t bytes) {
  if (appended.duplicate) return call.context.metrics.duplicate_batch();
  const auto records = static_cast<std::uint64_t>(appended.end_offset() - appended.first_offset);
  partition.traffic().produced_bytes += bytes;
  call.context.metrics.produced(partition.name().topic, {.bytes = bytes, .records = records, .acks = call.request.acks});
}

void append_one(ProduceCall& call, std::string_view topic, Uuid topic_id, const PartitionData& data, PartitionAnswer& answer) {
  std::string_view why;
  if (const ErrorCode code = check_records(call.context.version, data.records, why); code != ErrorCode::none) {
    return refuse(answer, code, why);
  }
  FoundPartition found = find_partition(call.partitions, naming_of(call.context), topic, topic_id, data.index);
  if (found.error != ErrorCode::none) return refuse(answer, found.error, {});
  const PartitionRef partition = std::move(found.partition);
  if (partition->leads() && partition->log().lacks_files()) make_files(call);
  if (!partition->leads()) return refuse(answer, ErrorCode::not_leader_or_follower, {});
  if (is_internal_topic(partition->name().topic)) {
    return refuse(answer, ErrorCode::invalid_topic_exception, "Clients may not write to an internal topic.");
  }
  log::TransactionRules rules;
  if (protocol::RecordBatchView{data.records.bytes}.is_transactional()) {
    const auto verified = call.verification.result(data, *partition);
    if (!verified) return refuse(answer, verified.error().code, verified.error().message);
    rules = *verified;
  }
  call.context.world.charge(runtime::Cost::checksummed_byte, data.records.bytes.size());
  call.context.metrics.node().batches_in->add();
  call.context.metrics.node().records_bytes_in->add(data.records.bytes.size());
  MutableBytes bytes = call.context.writable(data.records.bytes);
  Recompressed recompressed;
  if (partition->recompresses()) {
    if (std::cmp_greater(bytes.size(), partition->log().config().max_message_bytes)) {
      return refuse(answer, ErrorCode::message_too_large, "The batch exceeds max.message.bytes before it is recompressed.");
    }
    recompressed = recompress(call.context.world, call.compressor, *partition, bytes);
    if (recompressed.error != ErrorCode::none) return refuse(answer, recompressed.error, "The batch cannot be recompressed.");
    if (!recompressed.bytes.empty()) bytes = recompressed.bytes;
  }
  if (const ErrorCode code = partition->admit_produce(call.request.acks); code != ErrorCode::none) {
    return refuse(answer, code, {});
  }
  const LeaderEpoch epoch = partition->leader_epoch();
  const std::uint64_t leadership = partition->leaderships_ended();
  const auto appended = partition->append(bytes, log::AppendOrigin::client, rules);
  if (!appended) {
    note_append_error(answer, appended.error());
    // To a leader of yesterday the next leader's sequences are ahead of its own; but a gap ends an idempotent producer for
    // good.
    if (appended.error().code == log::LogError::out_of_order_sequence) call.gaps.push_back({partition, &answer, epoch});
    return;
  }
  answer.base_offset = appended->first_offset.value();
  answer.log_append_time_ms = appended->log_append_time_ms;
  answer.log_start_offset = appended->log_start_offset.value();
  count_append(call, *partition, *appended, data.records.bytes.size());
  if (call.request.acks != -1) return;
  if (const auto outcome = partition->outcome(leadership, appended->end_offset())) {
    if (*outcome != ErrorCode::none) refuse(answer, *outcome, {});
    if (*outcome == ErrorCode::none) partition->acknowledge(epoch, appended->end_offset());
  } else {
    call.waiting.push_back({partition, &answer, leadership, appended->end_offset(), epoch});
  }
}

// The memory of the decoded request and its response.
std::size_t decoded_bytes(const ProduceCall& call) {
  std::size_t bytes = call.waiting.size() * sizeof(Waiting);
  for (const auto& topic : call.request.topic_data) {
    bytes += 2 * (sizeof topic + topic.name.size()) +
             topic.partition_data.size() * (sizeof(PartitionData) + sizeof(PartitionAnswer));
  }
  return bytes;
}

// Until the high watermark has passed what was appended, or the time is up. The records are in the log: they are not kept here.
void wait_for_replication(ProduceCall& call) {
  const Instant deadline =
      runtime::deadline_in(call.context.world, std::chrono::milliseconds{std::max(call.request.timeout_ms, 0)});
  call.context.slot.park_without_frame(decoded_bytes(call));
  for (const Waiting& one : call.waiting) {
    Watch watch{call.context.world, 2};
    watch.add(one.partition->watchers());
    watch.add(call.status.stop_watchers());
    std::optional<ErrorCode> outcome = one.partition->outcome(one.leadership, one.end);
    while (!outcome && !call.status.is_stopping() && watch.wait_until(deadline)) {
      outcome = one.partition->outcome(one.leadership, one.end);
    }
    if (!outcome) outcome = one.partition->outcome(one.leadership, one.end).value_or(ErrorCode::request_timed_out);
    if (*outcome != ErrorCode::none) refuse(*one.answer, *outcome, {});
    if (*outcome == ErrorCode::none) one.partition->acknowledge(one.epoch, one.end);
  }
}

void confirm_gaps(ProduceCall& call) {
  call.context.slot.release();
  for (const SequenceGap& gap : call.gaps) {
    if (call.control.confirms_leadership(*gap.partition, gap.epoch)) continue;
    const std::int32_t index = gap.answer->index;
    *gap.answer = PartitionAnswer{};
    gap.answer->index = index;
    refuse(*gap.answer, ErrorCode::not_leader_or_follower, {});
  }
}

// KIP-951: from version 10 on.
void hint_leaders(ProduceCall& call) {
  constexpr std::int16_t first_with_hints = 10;
  if (call.context.version < first_with_hints) return;
  const MetadataImage& image = *call.control.image();
  const TopicNaming naming = naming_of(call.context);
  std::vector<NodeId> leaders;
  for (auto& topic : call.response.responses) {
    for (PartitionAnswer& answer : topic.partition_responses) {
      if (answer.error_code != wire(ErrorCode::not_leader_or_follower)) continue;
      const LeaderHint hint = leader_hint(image, naming, topic.name, topic.topic_id, answer.index);
      answer.current_leader = {.leader_id = hint.leader.value(), .leader_epoch = hint.epoch.value()};
      if (hint.leader != no_node) leaders.push_back(hint.leader);
    }
  }
  list_leaders(image, call.context.connection.listener->config.name, std::move(leaders), call.response.node_endpoints);
}

Disposition handle(RequestContext& context, const PartitionLookup& partitions, NodeStatus& status, ControlPlane& control,
                   protocol::Compressor& compressor, TransactionVerifier& verifier) {
  ProduceCall call{.context = context,
                   .partitions = partitions,
                   .status = status,
                   .control = control,
                   .compressor = compressor,
                   .request = context.scratch.produce_request,
                   .response = context.scratch.produce_response,
                   .waiting = {},
                   .gaps = {}};
  if (!context.decode_body(call.request)) return Disposition::close;
  const bool acks_known = call.request.acks >= -1 && call.request.acks <= 1;
  // The connection reads no further request meanwhile, so pipelined batches keep their order.
  if (acks_known && call.request.transactional_id)
    call.verification.run(context, partitions, naming_of(context), verifier, call.request);
  std::size_t partition_count = 0;
  call.response.responses.resize(call.request.topic_data.size());
  call.response.node_endpoints.clear();
  for (std::size_t i = 0; i < call.request.topic_data.size(); ++i) {
    const auto& topic = call.request.topic_data[i];
    auto& answers = call.response.responses[i];
    answers.name = topic.name;
    answers.topic_id = topic.topic_id;
    answers.partition_responses.resize(topic.partition_data.size());
    for (std::size_t j = 0; j < topic.partition_data.size(); ++j) {
      PartitionAnswer& answer = answers.partition_responses[j];
      answer = PartitionAnswer{};  // what an earlier request left
      answer.index = topic.partition_data[j].index;
      if (acks_known) {
        append_one(call, topic.name, topic.topic_id, topic.partition_data[j], answer);
      } else {
        refuse(answer, ErrorCode::invalid_required_acks, {});
      }
      ++partition_count;
    }
  }
  context.world.charge(runtime::Cost::partition, partition_count);
  if (!call.waiting.empty()) wait_for_replication(call);
  if (!call.gaps.empty()) confirm_gaps(call);
  for (const auto& topic : call.response.responses) {
    for (const PartitionAnswer& answer : topic.partition_responses) {
      context.metrics.error(answer.error_code);
      call.any_error = call.any_error || answer.error_code != 0;
    }
  }
  if (call.any_error) hint_leaders(call);
  // Without a response, closing the connection is the one way to tell of an error.
  if (call.request.acks == 0) return call.any_error ? Disposition::close : Disposition::no_response;
  return context.answer(call.response);
}

}  // namespace
}  // namespace produce_api

ApiHandler produce_handler(const PartitionLookup& partitions, NodeStatus& status, ControlPlane& control,
                           protocol::Compressor& compressor, TransactionVerifier& verifier) {
  return {.key = 0,
          .min = 3,
          .max = 13,
          .advertised_min = 0,
          .access = Access::per_resource(AclOperation::write, AclResource::topic),
          .handle = bind_handler(&produce_api::handle, partitions, status, control, compressor, verifier)};
}

}  // namespace squall::broker
