// AddPartitionsToTxn: from a producer up to version 3; from a partition's leader, batched, in later versions (KIP-890).
#include <optional>

#include "broker/handlers/authorization.h"
#include "broker/handlers/handler.h"
#include "broker/transactions/transaction_service.h"

namespace squall::broker {
namespace add_partitions_to_txn_api {
namespace {

using protocol::ErrorCode;

constexpr std::int16_t first_batched = 4;

// The response to a producer that lacks a permission. None of its partitions is added then.
std::optional<protocol::AddPartitionsToTxnResponse> denial_of(const RequestContext& context, const MetadataImage& image,
                                                              const protocol::AddPartitionsToTxnRequest& request) {
  const bool owns_id = may_access(context, request.v3_and_below_transactional_id);
  bool denied = !owns_id;
  protocol::AddPartitionsToTxnResponse response;
  for (const auto& topic : request.v3_and_below_topics) {
    const bool writes = owns_id && may(context, AclOperation::write, AclResource::topic, topic.name);
    denied = denied || !writes;
    const MetadataImage::Topic known = image.find(topic.name);
    auto& results = response.results_by_topic_v3_and_below.emplace_back();
    results.name = topic.name;
    for (const std::int32_t index : topic.partitions) {
      const bool exists = known != nullptr && known->partition(index) != nullptr;
      ErrorCode error = exists ? ErrorCode::operation_not_attempted : ErrorCode::unknown_topic_or_partition;
      if (!writes) error = owns_id ? ErrorCode::topic_authorization_failed : ErrorCode::transactional_id_authorization_failed;
      results.results_by_partition.push_back({index, wire(error)});
    }
  }
  if (!denied) return std::nullopt;
  context.metrics.error(
      wire(owns_id ? ErrorCode::topic_authorization_failed : ErrorCode::transactional_id_authorization_failed));
  return response;
}

Disposition handle(RequestContext& context, TransactionService& transactions) {
  if (context.version >= first_batched && !may_on_cluster(context, AclOperation::cluster_action)) {
    return refuse_request<protocol::AddPartitionsToTxnRequest>(context, ErrorCode::cluster_authorization_failed);
  }
  protocol::AddPartitionsToTxnRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  if (context.version < first_batched && has_authorizer(context)) {
    if (const auto denial = denial_of(context, *transactions.image(), request)) return context.answer(*denial);
  }
  context.slot.park(context.frame.size());
  if (context.version < first_batched) {
    auto& only = request.transactions.emplace_back();
    only.transactional_id = std::move(request.v3_and_below_transactional_id);
    only.producer_id = request.v3_and_below_producer_id;
    only.producer_epoch = request.v3_and_below_producer_epoch;
    only.topics = std::move(request.v3_and_below_topics);
  }
  protocol::AddPartitionsToTxnResponse response = transactions.add_partitions(request, context.version);
  for (const auto& result : response.results_by_transaction) {
    for (const auto& topic : result.topic_results) {
      for (const auto& partition : topic.results_by_partition) context.metrics.error(partition.partition_error_code);
    }
  }
  if (context.version < first_batched) {
    response.results_by_topic_v3_and_below = std::move(response.results_by_transaction.front().topic_results);
    response.results_by_transaction.clear();
  }
  return context.answer(response);
}

}  // namespace
}  // namespace add_partitions_to_txn_api

ApiHandler add_partitions_to_txn_handler(TransactionService& transactions) {
  return {.key = 24,
          .min = 0,
          .max = 5,
          .advertised_min = 0,
          .access = Access::per_resource(AclOperation::write, AclResource::transactional_id),
          .handle = bind_handler(&add_partitions_to_txn_api::handle, transactions)};
}

}  // namespace squall::broker
