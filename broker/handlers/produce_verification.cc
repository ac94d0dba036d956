#include "broker/handlers/produce_verification.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/handlers/internal_topics.h"
#include "broker/network/request_pipeline.h"
#include "core/protocol/record_batch.h"

namespace squall::broker {

using protocol::ErrorCode;

namespace {

TransactionProtocol protocol_of_produce(std::int16_t version) {
  constexpr std::int16_t first_with_abortable_errors = 11;
  constexpr std::int16_t first_that_adds_the_partition = 12;
  if (version >= first_that_adds_the_partition) return TransactionProtocol::version_2;
  return version >= first_with_abortable_errors ? TransactionProtocol::abortable : TransactionProtocol::original;
}

}  // namespace

void ProduceVerification::run(RequestContext& context, const PartitionLookup& partitions, TopicNaming naming,
                              TransactionVerifier& verifier, const protocol::ProduceRequest& request,
                              std::span<const ErrorCode> denials) {
  protocol_ = protocol_of_produce(context.version);
  rejection_ = {};
  std::optional<ProducerToVerify> producer;
  for (std::size_t i = 0; i < request.topic_data.size(); ++i) {
    if (!denials.empty() && denials[i] != ErrorCode::none) continue;
    const auto& topic = request.topic_data[i];
    for (const PartitionData& data : topic.partition_data) {
      protocol::RecordBatchView batch;
      if (!protocol::BatchCursor{data.records.bytes}.next(batch) || !batch.is_transactional()) continue;
      if (!batch.has_producer_id() || batch.producer_epoch() <= log::no_producer_epoch || batch.base_sequence() < 0 ||
          batch.is_control()) {
        rejection_ = {
            ErrorCode::invalid_record,
            "A transactional batch needs a producer id, an epoch and a sequence number, and must not be a control batch."};
        return;
      }
      if (!producer) producer = {*request.transactional_id, batch.producer_id(), batch.producer_epoch(), protocol_};
      if (producer->id != batch.producer_id() || producer->epoch != batch.producer_epoch()) {
        rejection_ = {ErrorCode::invalid_producer_id_mapping,
                      "The transactional batches have more than one producer id or epoch."};
        return;
      }
      FoundPartition found = find_partition(partitions, naming, topic.name, topic.topic_id, data.index);
      if (found.error != ErrorCode::none || !found.partition->leads() || is_internal_topic(found.partition->name().topic))
        continue;
      if (found.partition->is_mirror()) continue;
      batches_.push_back(&data);
      writes_.push_back({.partition = std::move(found.partition), .first_sequence = batch.base_sequence()});
    }
  }
  // The coordinator's response may depend on requests to this broker, which need a slot.
  if (producer)
    verifier.verify(*producer, writes_, [&] {
      context.slot.park(context.frame.size());
      (void)context.pipeline->finish_earlier(context);  // their responses must not wait for the coordinator
    });
}

std::expected<log::TransactionRules, ProduceVerification::Rejection> ProduceVerification::result(const PartitionData& data,
                                                                                                 const Partition& partition) {
  if (rejection_.code != ErrorCode::none) return std::unexpected(rejection_);
  std::size_t index = next_;
  while (index < batches_.size() && batches_[index] != &data) ++index;
  // This broker has become the leader, or the topic was re-created, while it waited for the coordinator.
  if (index == batches_.size() || writes_[index].partition.get() != &partition) {
    return std::unexpected(Rejection{ErrorCode::not_leader_or_follower, {}});
  }
  next_ = index + 1;
  const WriteToVerify& write = writes_[index];
  // Producers do not expect coordinator errors from a leader. They retry after NOT_ENOUGH_REPLICAS.
  switch (write.error) {
    case ErrorCode::none: return write.rules;
    case ErrorCode::invalid_txn_state:
    case ErrorCode::transaction_abortable:
      return std::unexpected(Rejection{write.error, "The partition was not added to the transaction."});
    case ErrorCode::coordinator_load_in_progress:
      return std::unexpected(
          Rejection{ErrorCode::not_enough_replicas, "The transaction coordinator is not available to verify the partition."});
    case ErrorCode::concurrent_transactions:
      return std::unexpected(
          Rejection{protocol_ == TransactionProtocol::version_2 ? write.error : ErrorCode::not_enough_replicas,
                    "The transaction coordinator has not completed an earlier request of this producer."});
    default: return std::unexpected(Rejection{write.error, {}});
  }
}

}  // namespace squall::broker
