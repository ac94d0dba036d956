// DescribeTransactions (KIP-664).
#include <set>
#include <string_view>

#include "broker/handlers/authorization.h"
#include "broker/handlers/handler.h"
#include "broker/transactions/transaction_service.h"
#include "core/protocol/messages/describe_transactions.h"

namespace squall::broker {
namespace describe_transactions_api {
namespace {

Disposition handle(RequestContext& context, TransactionService& transactions) {
  protocol::DescribeTransactionsRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  context.slot.park(context.frame.size());
  protocol::DescribeTransactionsResponse response;
  std::set<std::string_view> seen;
  for (const std::string& id : request.transactional_ids) {
    if (!seen.insert(id).second) continue;  // each repeat would copy all the transaction's partitions
    const TransactionResponse outcome =
        may_access(context, id) ? transactions.ask({.id = id, .body = DescribeTransaction{}})
                                : TransactionResponse{.error = protocol::ErrorCode::transactional_id_authorization_failed};
    auto& result = response.transaction_states.emplace_back();
    result.transactional_id = id;
    result.error_code = wire(outcome.error);
    context.metrics.error(result.error_code);
    if (!outcome.described) continue;
    const TransactionMetadata& metadata = *outcome.described;
    result.transaction_state = to_string(metadata.state);
    result.transaction_timeout_ms = metadata.timeout_ms;
    result.transaction_start_time_ms = metadata.start_ms;
    result.producer_id = metadata.producer.id.value();
    result.producer_epoch = metadata.producer.epoch.value();
    for (const auto& [topic, indexes] : metadata.partitions) {
      if (!may(context, AclOperation::describe, AclResource::topic, topic, Audit::none)) continue;
      result.topics.push_back({topic, {indexes.begin(), indexes.end()}});
    }
  }
  return context.answer(response);
}

}  // namespace
}  // namespace describe_transactions_api

ApiHandler describe_transactions_handler(TransactionService& transactions) {
  return {.key = 65,
          .min = 0,
          .max = 0,
          .advertised_min = 0,
          .access = Access::per_resource(AclOperation::describe, AclResource::transactional_id),
          .handle = bind_handler(&describe_transactions_api::handle, transactions)};
}

}  // namespace squall::broker
