// AddPartitionsToTxn: from a producer up to version 3; from a partition's leader, batched, in later versions (KIP-890).
#include "broker/handlers/handler.h"
#include "broker/transactions/transaction_service.h"

namespace squall::broker {
namespace add_partitions_to_txn_api {
namespace {

constexpr std::int16_t first_batched = 4;

Disposition handle(RequestContext& context, TransactionService& transactions) {
  protocol::AddPartitionsToTxnRequest request;
  if (!context.decode_body(request)) return Disposition::close;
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
