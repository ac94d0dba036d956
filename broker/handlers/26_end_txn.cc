// EndTxn: responds when the decision is committed. The markers follow.
#include "broker/handlers/authorization.h"
#include "broker/handlers/handler.h"
#include "broker/handlers/producer_response.h"
#include "broker/transactions/transaction_service.h"
#include "core/protocol/messages/end_txn.h"

namespace squall::broker {
namespace end_txn_api {
namespace {

constexpr std::int16_t first_with_producer_fenced = 2;
constexpr std::int16_t first_with_epoch_bump = 5;

Disposition handle(RequestContext& context, TransactionService& transactions) {
  protocol::EndTxnRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  if (!may_access(context, request.transactional_id)) {
    const TransactionResponse denial{.error = protocol::ErrorCode::transactional_id_authorization_failed};
    return respond_with_producer<protocol::EndTxnResponse>(context, denial, first_with_producer_fenced);
  }
  context.slot.park(context.frame.size());
  const EndTransaction end{.producer = {ProducerId{request.producer_id}, ProducerEpoch{request.producer_epoch}},
                           .commit = request.committed,
                           .client_version = context.version >= first_with_epoch_bump ? epoch_bump_version : std::int16_t{0}};
  const TransactionResponse outcome = transactions.ask({.id = std::move(request.transactional_id), .body = end});
  return respond_with_producer<protocol::EndTxnResponse>(context, outcome, first_with_producer_fenced);
}

}  // namespace
}  // namespace end_txn_api

ApiHandler end_txn_handler(TransactionService& transactions) {
  return {.key = 26,
          .min = 0,
          .max = 5,
          .advertised_min = 0,
          .access = Access::per_resource(AclOperation::write, AclResource::transactional_id),
          .handle = bind_handler(&end_txn_api::handle, transactions)};
}

}  // namespace squall::broker
