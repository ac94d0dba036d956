// Produce: checks each partition's batch and stages it. produce_queue.h appends it and responds.
#include <algorithm>
#include <utility>

#include "broker/groups/core/coordinator_key.h"
#include "broker/handlers/authorization.h"
#include "broker/handlers/handler.h"
#include "broker/handlers/internal_topics.h"
#include "broker/handlers/produce_queue.h"
#include "broker/handlers/produce_verification.h"
#include "broker/handlers/record_access.h"
#include "broker/partition/topic_lookup.h"
#include "core/protocol/messages/produce.h"
#include "core/protocol/record_batch.h"
#include "core/runtime/cost.h"

namespace squall::broker {
namespace produce_api {
namespace {

using protocol::ErrorCode;
using PartitionData = protocol::ProduceRequest::PartitionProduceData;
using PartitionAnswer = ProduceResult;

struct ProduceCall {
  RequestContext& context;
  const PartitionLookup& partitions;
  ProduceQueue& queue;
  protocol::ProduceRequest& request;
  ProduceVerification verification{};
};

void refuse(PartitionAnswer& answer, ErrorCode code, std::string_view message) { reject_batch(answer, code, message); }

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

TopicNaming naming_of(const RequestContext& context) { return produce_topic_naming(context.version); }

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

void append_one(ProduceCall& call, std::string_view topic, Uuid topic_id, const PartitionData& data, PartitionAnswer& answer) {
  std::string_view why;
  if (const ErrorCode code = check_records(call.context.version, data.records, why); code != ErrorCode::none) {
    return refuse(answer, code, why);
  }
  FoundPartition found = find_partition(call.partitions, naming_of(call.context), topic, topic_id, data.index);
  if (found.error != ErrorCode::none) return refuse(answer, found.error, {});
  PartitionRef partition = std::move(found.partition);
  if (partition->leads() && partition->log().lacks_files()) make_files(call);
  if (!partition->leads()) return refuse(answer, ErrorCode::not_leader_or_follower, {});
  if (is_internal_topic(partition->name().topic)) {
    return refuse(answer, ErrorCode::invalid_topic_exception, "Clients may not write to an internal topic.");
  }
  if (partition->is_mirror()) {
    return refuse(answer, partition->mirror_write_error(),
                  "The topic is a read-only mirror of another cluster. Write to the source, or promote the mirror.");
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
  call.queue.stage(std::move(partition), call.context.writable(data.records.bytes), rules, answer);
}

void await_closed_replicas(const ProduceCall& call, const std::vector<ErrorCode>& denials) {
  ReplicaWait closed{call.partitions};
  if (!closed.is_needed()) return;
  call.context.pipeline->execute();  // earlier requests need not wait
  for (std::size_t i = 0; i < call.request.topic_data.size(); ++i) {
    if (!denials.empty() && denials[i] != ErrorCode::none) continue;
    const auto& topic = call.request.topic_data[i];
    for (const PartitionData& data : topic.partition_data)
      closed.add(naming_of(call.context), topic.name, topic.topic_id, data.index);
  }
  const Duration timeout = std::chrono::milliseconds{call.request.timeout_ms};
  closed.wait_until(call.context.world.now() + std::max(timeout, ReplicaWait::patience));
}

Disposition handle(RequestContext& context, const PartitionLookup& partitions, TransactionVerifier& verifier,
                   const std::shared_ptr<ProduceShared>& shared) {
  std::unique_ptr<DeferredRequests>& deferred = context.pipeline->deferred();
  if (deferred == nullptr) deferred = std::make_unique<ProduceQueue>(shared, context);
  ProduceCall call{.context = context,
                   .partitions = partitions,
                   .queue = static_cast<ProduceQueue&>(*deferred),
                   .request = context.scratch.produce_request};
  if (!context.decode_body(call.request)) return Disposition::close;
  const bool acks_known = call.request.acks >= -1 && call.request.acks <= 1;
  std::vector<ErrorCode> denials;  // by topic; empty if there is none
  if (has_authorizer(context)) denials = produce_denials(context, partitions.metadata, naming_of(context), call.request);
  // The connection reads no further request meanwhile, so pipelined batches keep their order.
  await_closed_replicas(call, denials);
  if (acks_known && call.request.transactional_id) {
    if (call.queue.opens_transaction()) context.pipeline->execute();  // then the coordinator need not be asked again
    call.verification.run(context, partitions, naming_of(context), verifier, call.request, denials);
  }
  protocol::ProduceResponse& response = call.queue.begin(call.request, context.version).response;
  std::size_t partition_count = 0;
  for (std::size_t i = 0; i < call.request.topic_data.size(); ++i) {
    const auto& topic = call.request.topic_data[i];
    for (std::size_t j = 0; j < topic.partition_data.size(); ++j) {
      PartitionAnswer& answer = response.responses[i].partition_responses[j];
      if (!denials.empty() && denials[i] != ErrorCode::none) {
        refuse(answer, denials[i], {});
      } else if (acks_known) {
        append_one(call, topic.name, topic.topic_id, topic.partition_data[j], answer);
      } else {
        refuse(answer, ErrorCode::invalid_required_acks, {});
      }
      ++partition_count;
    }
  }
  context.world.charge(runtime::Cost::partition, partition_count);
  response.throttle_time_ms = static_cast<std::int32_t>(context.throttle.count());
  return Disposition::deferred;
}

}  // namespace
}  // namespace produce_api

ApiHandler produce_handler(const PartitionLookup& partitions, NodeStatus& status, ControlPlane& control,
                           TransactionVerifier& verifier) {
  const auto shared = std::make_shared<ProduceShared>(ProduceShared{.status = status, .control = control});
  return {.key = 0,
          .min = 3,
          .max = 13,
          .advertised_min = 0,
          .access = Access::per_resource(AclOperation::write, AclResource::topic),
          .handle = [&partitions, &verifier, shared](RequestContext& context) {
            return produce_api::handle(context, partitions, verifier, shared);
          }};
}

}  // namespace squall::broker
