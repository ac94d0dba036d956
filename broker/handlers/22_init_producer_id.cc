// InitProducerId: a fresh id with epoch 0 for an idempotent producer; the next epoch of its id for a transactional one.
#include "broker/handlers/authorization.h"
#include "broker/handlers/handler.h"
#include "broker/handlers/producer_response.h"
#include "broker/transactions/transaction_service.h"
#include "core/protocol/messages/init_producer_id.h"

namespace squall::broker {
namespace init_producer_id_api {
namespace {

using protocol::ErrorCode;

constexpr std::int16_t first_with_producer_fenced = 4;

TransactionResponse init(const RequestContext& context, ProducerIds& producer_ids, TransactionService& transactions,
                         const protocol::InitProducerIdRequest& request) {
  if (request.transactional_id && !may_access(context, *request.transactional_id)) {
    return {.error = ErrorCode::transactional_id_authorization_failed};
  }
  if (!request.transactional_id && !may_write_idempotently(context)) return {.error = ErrorCode::cluster_authorization_failed};
  if ((request.producer_id == -1) != (request.producer_epoch == -1)) return {.error = ErrorCode::invalid_request};
  if (request.transactional_id) {
    InitTransactions body{.timeout_ms = request.transaction_timeout_ms};
    if (request.producer_id != -1) {
      body.expected = TransactionalProducer{ProducerId{request.producer_id}, ProducerEpoch{request.producer_epoch}};
    }
    return transactions.ask({.id = *request.transactional_id, .body = body});
  }
  const auto id = producer_ids.next();
  if (!id) return {.error = id.error()};
  return {.producer = {*id, ProducerEpoch{0}}};
}

Disposition handle(RequestContext& context, ProducerIds& producer_ids, TransactionService& transactions) {
  protocol::InitProducerIdRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  context.slot.release();  // the controller may be long in coming
  const TransactionResponse outcome = init(context, producer_ids, transactions, request);
  return respond_with_producer<protocol::InitProducerIdResponse>(context, outcome, first_with_producer_fenced);
}

}  // namespace
}  // namespace init_producer_id_api

ApiHandler init_producer_id_handler(ProducerIds& producer_ids, TransactionService& transactions) {
  return {.key = 22,
          .min = 0,
          .max = 5,
          .advertised_min = 0,
          .access = Access::per_resource(AclOperation::write, AclResource::transactional_id),
          .handle = bind_handler(&init_producer_id_api::handle, producer_ids, transactions)};
}

}  // namespace squall::broker
