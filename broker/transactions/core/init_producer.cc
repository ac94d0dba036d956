// InitProducerId with a transactional id: a new epoch, which fences every earlier producer (KIP-98, KIP-360).
#include <limits>
#include <utility>

#include "broker/transactions/core/transaction_coordinator.h"
#include "core/base/assert.h"
#include "core/base/reached.h"

namespace squall::broker {

using protocol::ErrorCode;

namespace {

// Whether `expected` is what the producer had before its last epoch bump, whose response it may have missed.
bool repeats_epoch_bump(const TransactionMetadata& current, TransactionalProducer expected) {
  const bool has_same_id =
      expected.id == current.producer.id || (expected.id == current.previous_id && expected.is_exhausted());
  return has_same_id && current.last_epoch != unset_epoch && expected.epoch == current.last_epoch;
}

}  // namespace

TransactionCoordinator::Decision TransactionCoordinator::handle(Step& step, const InitTransactions& request) {
  if (request.timeout_ms <= 0 || request.timeout_ms > config_.timeout_ms_max) {
    return TransactionResponse{.error = ErrorCode::invalid_transaction_timeout};
  }
  if (step.entry == nullptr) return create_id(step, request);
  const TransactionMetadata& current = step.entry->metadata;
  if (current.is_prepared()) return std::nullopt;
  if (current.state != TransactionState::ongoing) return bump_epoch(step, request);
  // Kafka aborts first and checks the epoch afterwards, which lets a zombie abort its successor's transaction.
  if (request.expected && *request.expected != current.producer)
    return TransactionResponse{.error = ErrorCode::producer_fenced};
  reached<"transactions: a new producer aborts an ongoing transaction">();
  abort_and_fence(step, Cause::fenced);
  return TransactionResponse{.error = ErrorCode::concurrent_transactions};
}

TransactionResponse TransactionCoordinator::create_id(Step& step, const InitTransactions& request) {
  constexpr auto id_bytes_max = static_cast<std::size_t>(std::numeric_limits<std::int16_t>::max());
  if (step.id.size() > id_bytes_max) return {.error = ErrorCode::invalid_request};
  if (transaction_batch_bytes(step.id, {}) > config_.batch_bytes_max) return {.error = ErrorCode::unknown_server_error};
  if (step.unused_id == no_producer) return {.needs_producer_id = true};
  step.entry = &entries_[step.id];
  step.entry->metadata.producer.id = step.unused_id;
  store(step, {.producer = {step.unused_id, config_.initial_epoch}, .timeout_ms = request.timeout_ms});
  return {.producer = step.entry->metadata.producer};
}

TransactionResponse TransactionCoordinator::bump_epoch(Step& step, const InitTransactions& request) {
  const TransactionMetadata& current = step.entry->metadata;
  const bool is_retry = request.expected && *request.expected != current.producer;
  if (is_retry && !repeats_epoch_bump(current, *request.expected)) {
    reached<"transactions: a fenced producer cannot bump its epoch">();
    return {.error = ErrorCode::producer_fenced};
  }
  TransactionMetadata next = current;
  // A new producer leaves no last epoch, so that its predecessor cannot pass for one that retries.
  next.last_epoch = request.expected ? request.expected->epoch : unset_epoch;
  if (is_retry && current.producer.epoch != final_epoch) {
    reached<"transactions: an epoch bump is retried">();
  } else if (!current.producer.is_exhausted()) {
    ++next.producer.epoch;
  } else {
    if (step.unused_id == no_producer) return {.needs_producer_id = true};
    reached<"transactions: InitProducerId replaces an exhausted producer id">();
    next.producer = {step.unused_id, ProducerEpoch{0}};
  }
  SQUALL_ASSERT(next.producer.epoch != final_epoch, "the final epoch is reserved for markers");
  SQUALL_ASSERT(is_retry || next.producer != current.producer, "InitProducerId fences the previous producer");
  next.state = TransactionState::empty;
  next.timeout_ms = request.timeout_ms;
  next.start_ms = -1;
  store(step, std::move(next));
  return {.producer = step.entry->metadata.producer};
}

}  // namespace squall::broker
