// AddOffsetsToTxn: adds the group's partition of the offsets topic to the transaction.
#include "broker/groups/core/coordinator_key.h"
#include "broker/groups/group_service.h"
#include "broker/handlers/authorization.h"
#include "broker/handlers/handler.h"
#include "broker/transactions/transaction_service.h"
#include "core/protocol/messages/add_offsets_to_txn.h"

namespace squall::broker {
namespace add_offsets_to_txn_api {
namespace {

using protocol::ErrorCode;

constexpr std::int16_t first_with_producer_fenced = 2;

ErrorCode add(const RequestContext& context, TransactionService& transactions, GroupService& groups,
              const protocol::AddOffsetsToTxnRequest& request) {
  if (!may_access(context, request.transactional_id)) return ErrorCode::transactional_id_authorization_failed;
  if (!may(context, AclOperation::read, AclResource::group, request.group_id)) return ErrorCode::group_authorization_failed;
  // The topic must exist now, because a marker for an unknown topic is skipped.
  const auto partitions = groups.offsets_partitions();
  if (!partitions) return ErrorCode::coordinator_not_available;
  AddToTransaction addition{.producer = {ProducerId{request.producer_id}, ProducerEpoch{request.producer_epoch}}};
  addition.partitions[std::string{offsets_topic_name}].insert(coordinator_partition(request.group_id, *partitions));
  return transactions.ask({.id = request.transactional_id, .body = std::move(addition)}).error;
}

Disposition handle(RequestContext& context, TransactionService& transactions, GroupService& groups) {
  protocol::AddOffsetsToTxnRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  context.slot.park(context.frame.size());
  const ErrorCode error = add(context, transactions, groups, request);
  protocol::AddOffsetsToTxnResponse response;
  response.error_code = wire(fencing_error_for(error, context.version >= first_with_producer_fenced));
  context.metrics.error(response.error_code);
  return context.answer(response);
}

}  // namespace
}  // namespace add_offsets_to_txn_api

ApiHandler add_offsets_to_txn_handler(TransactionService& transactions, GroupService& groups) {
  return {.key = 25,
          .min = 0,
          .max = 4,
          .advertised_min = 0,
          .access = Access::per_resource(AclOperation::write, AclResource::transactional_id),
          .handle = bind_handler(&add_offsets_to_txn_api::handle, transactions, groups)};
}

}  // namespace squall::broker
