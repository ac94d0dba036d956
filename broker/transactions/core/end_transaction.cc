// Two-phase commit: the decision is stored (PrepareCommit or PrepareAbort), markers are written, and the transaction completes.
#include <utility>

#include "broker/transactions/core/transaction_coordinator.h"
#include "core/base/assert.h"
#include "core/base/reached.h"

namespace squall::broker {

using protocol::ErrorCode;

namespace {

TransactionState completed_state(bool commit) {
  return commit ? TransactionState::complete_commit : TransactionState::complete_abort;
}

}  // namespace

TransactionCoordinator::Decision TransactionCoordinator::handle(Step& step, const EndTransaction& request) {
  if (step.entry == nullptr) return TransactionResponse{.error = ErrorCode::invalid_producer_id_mapping};
  if (request.client_version < epoch_bump_version) return end_keeping_epoch(step, request);
  if (step.entry->metadata.is_prepared()) return std::nullopt;
  return end_bumping_epoch(step, request);
}

// The request does not say which transaction it ends (KAFKA-17754). It is never held, or a retry could end the next one.
TransactionResponse TransactionCoordinator::end_keeping_epoch(Step& step, const EndTransaction& request) {
  const TransactionMetadata& current = step.entry->metadata;
  if (request.producer.id != current.producer.id) return {.error = ErrorCode::invalid_producer_id_mapping};
  if (request.producer.epoch != current.producer.epoch) {
    reached<"transactions: a fenced producer cannot end a transaction">();
    return {.error = ErrorCode::producer_fenced};
  }
  if (current.is_prepared()) return {.error = ErrorCode::concurrent_transactions};
  if (current.state == TransactionState::ongoing) {
    TransactionMetadata next = current;
    next.client_version = 0;
    prepare(step, std::move(next), request.commit, Cause::progress);
    return {};
  }
  if (current.state != completed_state(request.commit)) return {.error = ErrorCode::invalid_txn_state};
  reached<"transactions: EndTxn is retried">();
  return {};
}

// KIP-890: the epoch identifies the transaction. The response carries the epoch of the next one.
TransactionResponse TransactionCoordinator::end_bumping_epoch(Step& step, const EndTransaction& request) {
  const TransactionMetadata& current = step.entry->metadata;
  if (request.producer != current.producer) return repeat_end(step, request);
  if (current.producer.epoch == final_epoch) return {.error = ErrorCode::producer_fenced};
  TransactionMetadata next = current;
  if (current.state != TransactionState::ongoing) {
    if (request.commit) return {.error = ErrorCode::invalid_txn_state};
    // The producer does not know whether a write has added a partition. The new epoch rejects writes that are still in flight.
    reached<"transactions: a transaction without partitions is aborted">();
    next.start_ms = step.at.wall_ms;
  }
  if (current.producer.is_exhausted()) {
    if (step.unused_id == no_producer) return {.needs_producer_id = true};
    reached<"transactions: EndTxn replaces an exhausted producer id">();
    next.next_id = step.unused_id;
  }
  SQUALL_ASSERT(current.producer.epoch < final_epoch - 1 || next.next_id != no_producer,
                "the next transaction gets a usable epoch");
  next.client_version = request.client_version;
  next.last_epoch = current.producer.epoch;
  ++next.producer.epoch;
  const TransactionalProducer successor =
      next.next_id == no_producer ? next.producer : TransactionalProducer{next.next_id, ProducerEpoch{0}};
  prepare(step, std::move(next), request.commit, Cause::progress);
  return {.producer = successor};
}

// The request does not have the current epoch. It succeeds only as a retry of the transaction that completed last.
TransactionResponse TransactionCoordinator::repeat_end(Step& step, const EndTransaction& request) {
  const TransactionMetadata& current = step.entry->metadata;
  const bool has_same_id = request.producer.id == current.producer.id;
  const bool was_bumped = has_same_id && request.producer.epoch == current.producer.epoch - 1;
  const bool was_replaced = request.producer.id == current.previous_id && request.producer.epoch == final_epoch - 1 &&
                            current.producer.epoch == ProducerEpoch{0};
  if (!has_same_id && !was_replaced) return {.error = ErrorCode::invalid_producer_id_mapping};
  const bool is_complete = current.state == completed_state(true) || current.state == completed_state(false);
  if (!is_complete || (!was_bumped && !was_replaced)) {
    reached<"transactions: a fenced producer cannot end a transaction">();
    return {.error = ErrorCode::producer_fenced};
  }
  if (current.state != completed_state(request.commit)) return {.error = ErrorCode::invalid_txn_state};
  reached<"transactions: EndTxn is retried">();
  if (current.producer.epoch == final_epoch) {
    if (step.unused_id == no_producer) return {.needs_producer_id = true};
    TransactionMetadata next = current;
    next.producer = {step.unused_id, ProducerEpoch{0}};
    store(step, std::move(next));
  }
  return {.producer = step.entry->metadata.producer};
}

// The markers carry a new epoch, so the partitions reject the producer's later writes. An exhausted producer id is replaced by
// the next request that needs an epoch.
void TransactionCoordinator::abort_and_fence(Step& step, Cause cause) {
  SQUALL_ASSERT(step.entry->metadata.state == TransactionState::ongoing, "the coordinator aborts only an ongoing transaction");
  TransactionMetadata next = step.entry->metadata;
  const bool may_resume = step.at.cluster_version >= epoch_bump_version;
  next.client_version = may_resume ? epoch_bump_version : std::int16_t{0};
  next.last_epoch = may_resume ? next.producer.epoch : unset_epoch;
  if (next.producer.epoch != final_epoch) ++next.producer.epoch;
  prepare(step, std::move(next), false, cause);
}

void TransactionCoordinator::prepare(Step& step, TransactionMetadata next, bool commit, Cause cause) {
  next.state = commit ? TransactionState::prepare_commit : TransactionState::prepare_abort;
  store(step, std::move(next), cause);
  request_markers(step);
}

void TransactionCoordinator::request_markers(Step& step) {
  const TransactionMetadata& current = step.entry->metadata;
  step.effects.markers.push_back({.id = step.id,
                                  .after = step.entry->position,
                                  .producer = current.producer,
                                  .commit = current.state == TransactionState::prepare_commit,
                                  .version = current.client_version,
                                  .partitions = current.partitions});
  SQUALL_ASSERT(current.is_prepared(), "markers follow a stored outcome");
}

void TransactionCoordinator::complete(Step& step) {
  SQUALL_ASSERT(step.entry->metadata.is_prepared(), "only a prepared transaction completes");
  step.entry->metadata.partitions.clear();
  TransactionMetadata next = step.entry->metadata;
  next.state = completed_state(next.state == TransactionState::prepare_commit);
  if (next.next_id != no_producer) next.producer = {std::exchange(next.next_id, no_producer), ProducerEpoch{0}};
  store(step, std::move(next));
}

}  // namespace squall::broker
