// Loading, dispatch, held requests, partitions and timers.
#include "broker/transactions/core/transaction_coordinator.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/reached.h"

namespace squall::broker {

using protocol::ErrorCode;

namespace {

bool is_valid_transition(TransactionState from, const TransactionMetadata& to) {
  using enum TransactionState;
  const bool was_idle = from == empty || from == complete_commit || from == complete_abort;
  switch (to.state) {
    case empty: return was_idle;
    case ongoing: return was_idle || from == ongoing;
    case prepare_commit: return from == ongoing;
    case prepare_abort: return from == ongoing || (was_idle && to.client_version >= epoch_bump_version);
    // A completed transaction is stored again when its exhausted producer id is replaced.
    case complete_commit: return from == prepare_commit || from == complete_commit;
    case complete_abort: return from == prepare_abort || from == complete_abort;
  }
  return false;
}

void assert_transition_rules(const TransactionMetadata& from, const TransactionMetadata& to, TransactionChange::Cause cause) {
  const bool fences = to.producer.epoch > from.producer.epoch || to.producer.epoch == final_epoch;
  SQUALL_ASSERT(to.producer.id == from.producer.id || (!to.is_open() && to.producer.epoch == ProducerEpoch{0}),
                "a new producer id starts at epoch 0, between transactions");
  SQUALL_ASSERT(cause == TransactionChange::Cause::progress || (to.state == TransactionState::prepare_abort && fences),
                "the coordinator ends a transaction only by aborting it and fencing its producer");
  if (to.state == TransactionState::ongoing) {
    SQUALL_ASSERT(to.producer == from.producer && to.producer.epoch != final_epoch,
                  "an ongoing transaction can still be fenced");
    SQUALL_ASSERT(partition_count(to.partitions) >= partition_count(from.partitions), "a transaction never loses a partition");
    SQUALL_ASSERT(!from.is_open() || to.start_ms == from.start_ms, "adding a partition does not extend the timeout");
  }
  if (to.is_prepared()) {
    SQUALL_ASSERT(to.partitions == from.partitions, "the outcome covers exactly the partitions of the transaction");
    SQUALL_ASSERT(to.client_version < epoch_bump_version || fences, "transaction version 2 bumps the epoch for the markers");
  }
  if (from.is_prepared()) {
    SQUALL_ASSERT(to.next_id == no_producer, "completion consumes the next producer id");
    SQUALL_ASSERT(from.next_id == no_producer ? to.producer == from.producer : to.producer.id == from.next_id,
                  "completion installs the producer that EndTxn returned");
  }
}

ErrorCode check_transactional_producer(const TransactionMetadata& metadata, TransactionalProducer producer) {
  if (producer.id != metadata.producer.id) return ErrorCode::invalid_producer_id_mapping;
  if (producer.epoch != metadata.producer.epoch || producer.epoch == final_epoch) return ErrorCode::producer_fenced;
  return ErrorCode::none;
}

TransactionPartitions partitions_missing_from(const TransactionPartitions& present, const TransactionPartitions& wanted) {
  TransactionPartitions missing;
  for (const auto& [topic, indexes] : wanted) {
    const auto found = present.find(topic);
    for (const std::int32_t index : indexes) {
      if (found == present.end() || !found->second.contains(index)) missing[topic].insert(index);
    }
  }
  return missing;
}

}  // namespace

// ---- loading ----

void TransactionCoordinator::replay(const std::string& id, const protocol::TransactionLogValue* value) {
  if (value == nullptr) {
    entries_.erase(id);
    open_.erase(id);
  } else if (auto metadata = stored_transaction(*value)) {
    if (metadata->is_open()) {
      open_.insert(id);
    } else {
      open_.erase(id);
    }
    entries_[id].metadata = std::move(*metadata);
  }
}

TransactionEffects TransactionCoordinator::loaded(const TransactionMoment& at) {
  next_timeout_check_ = at.now + config_.timeout_check_interval;
  next_expiration_check_ = at.now + config_.expiration_check_interval;
  TransactionEffects effects;
  for (const std::string& id : open_) {
    Entry& entry = entries_.at(id);
    entry.ongoing_since = at.now;
    const TransactionState state = entry.metadata.state;
    if (state == TransactionState::ongoing) reached<"transactions: an ongoing transaction is loaded">();
    if (state == TransactionState::prepare_commit) reached<"transactions: a prepared commit is loaded">();
    if (state == TransactionState::prepare_abort) reached<"transactions: a prepared abort is loaded">();
    Step step{.at = at, .effects = effects, .id = id, .entry = &entry};
    if (entry.metadata.is_prepared()) request_markers(step);
  }
  return effects;
}

const TransactionMetadata* TransactionCoordinator::find(const std::string& id) const {
  const auto found = entries_.find(id);
  return found == entries_.end() ? nullptr : &found->second.metadata;
}

// ---- requests ----

TransactionEffects TransactionCoordinator::step(const TransactionMoment& at, CoordinatorRequestId request_id,
                                                TransactionRequest request) {
  TransactionEffects effects;
  decide(at, {request_id, std::move(request), at.now + config_.hold_max}, effects);
  return effects;
}

void TransactionCoordinator::decide(const TransactionMoment& at, Held request, TransactionEffects& effects) {
  const auto found = entries_.find(request.request.id);
  Step step{.at = at,
            .effects = effects,
            .id = request.request.id,
            .entry = found == entries_.end() ? nullptr : &found->second,
            .unused_id = request.request.unused_id};
  SQUALL_ASSERT(step.entry == nullptr || step.entry->held.empty() || step.entry->metadata.is_prepared(),
                "held requests resume when their transaction completes");
  Decision decision = std::visit([&](const auto& body) { return this->handle(step, body); }, request.request.body);
  if (decision) {
    // Errors wait too, because they may rest on a change that is not committed.
    const CoordinatorPosition after = step.entry == nullptr ? last_tombstone_ : step.entry->position;
    SQUALL_ASSERT(after <= position_, "a response waits only for records that were written");
    effects.replies.push_back({request.request_id, after, std::move(*decision)});
    return;
  }
  SQUALL_ASSERT(step.entry != nullptr && step.entry->metadata.is_prepared(), "requests wait only for markers");
  if (config_.hold_max == Duration{}) {
    effects.replies.push_back({request.request_id, step.entry->position, {.error = ErrorCode::concurrent_transactions}});
    return;
  }
  reached<"transactions: a request waits for the previous transaction's markers">();
  holding_.insert(step.id);
  next_hold_check_ = std::min(next_hold_check_, request.until);
  step.entry->held.push_back(std::move(request));
}

TransactionCoordinator::Decision TransactionCoordinator::handle(Step& step, const AddToTransaction& request) {
  if (step.entry == nullptr) return TransactionResponse{.error = ErrorCode::invalid_producer_id_mapping};
  const TransactionMetadata& current = step.entry->metadata;
  if (current.is_prepared()) return std::nullopt;
  if (const ErrorCode error = check_transactional_producer(current, request.producer); error != ErrorCode::none) {
    reached<"transactions: a fenced producer cannot add partitions">();
    return TransactionResponse{.error = error};
  }
  SQUALL_ASSERT(request.producer == current.producer, "only the current producer adds partitions");
  const bool begins = current.state != TransactionState::ongoing;
  const TransactionPartitions added = partitions_missing_from(current.partitions, request.partitions);
  if (!begins && added.empty()) return TransactionResponse{};
  TransactionMetadata next = current;
  for (const auto& [topic, indexes] : added) next.partitions[topic].insert(indexes.begin(), indexes.end());
  // Kafka reports a record that its log rejects as too large in the same way.
  if (transaction_batch_bytes(step.id, next.partitions) > config_.batch_bytes_max) {
    return TransactionResponse{.error = ErrorCode::unknown_server_error};
  }
  next.state = TransactionState::ongoing;
  next.client_version = request.client_version;
  if (begins) {
    next.start_ms = step.at.wall_ms;
    step.entry->ongoing_since = step.at.now;
  }
  store(step, std::move(next));
  return TransactionResponse{};
}

// Never held: a write that meets a prepared transaction is late, and must not be verified against the next one.
TransactionCoordinator::Decision TransactionCoordinator::handle(Step& step, const VerifyInTransaction& request) {
  if (step.entry == nullptr) return TransactionResponse{.error = ErrorCode::invalid_producer_id_mapping};
  const TransactionMetadata& current = step.entry->metadata;
  if (const ErrorCode error = check_transactional_producer(current, request.producer); error != ErrorCode::none) {
    return TransactionResponse{.error = error};
  }
  if (current.is_prepared()) return TransactionResponse{.error = ErrorCode::concurrent_transactions};
  SQUALL_ASSERT(request.producer == current.producer, "only the current producer's writes are verified");
  SQUALL_ASSERT(current.state == TransactionState::ongoing || current.partitions.empty(),
                "writes are verified only against an ongoing transaction");
  return TransactionResponse{.missing = partitions_missing_from(current.partitions, request.partitions)};
}

TransactionCoordinator::Decision TransactionCoordinator::handle(Step& step, const DescribeTransaction& /*request*/) {
  if (step.entry == nullptr) return TransactionResponse{.error = ErrorCode::transactional_id_not_found};
  return TransactionResponse{.described = step.entry->metadata};
}

TransactionEffects TransactionCoordinator::markers_written(const TransactionMoment& at, const std::string& id) {
  const auto found = entries_.find(id);
  SQUALL_ASSERT(found != entries_.end() && found->second.metadata.is_prepared(), "only a prepared transaction has markers");
  TransactionEffects effects;
  reject_overdue(at, effects);
  Step step{.at = at, .effects = effects, .id = id, .entry = &found->second};
  complete(step);
  holding_.erase(id);
  if (holding_.empty()) next_hold_check_ = end_of_time;
  for (Held& held : std::exchange(found->second.held, {})) decide(at, std::move(held), effects);
  return effects;
}

void TransactionCoordinator::store(Step& step, TransactionMetadata next, Cause cause) {
  TransactionMetadata& current = step.entry->metadata;
  SQUALL_ASSERT(is_valid_transition(current.state, next), "a transaction follows its state diagram");
  SQUALL_ASSERT(next.producer.id != current.producer.id || next.producer.epoch >= current.producer.epoch,
                "the epoch of a producer id never decreases");
  SQUALL_ASSERT(next.is_open() || next.partitions.empty(), "only an open transaction has partitions");
  SQUALL_ASSERT(!current.is_open() || !open_.empty(), "every open transaction is counted");
  assert_transition_rules(current, next, cause);
  // A repeated InitProducerId changes neither, and must remain repeatable.
  const bool is_repeated = next.state == TransactionState::empty && next.producer == current.producer;
  if (!is_repeated) next.previous_id = current.producer.id;
  next.update_ms = step.at.wall_ms;
  if (next.is_open() && !current.is_open()) open_.insert(step.id);
  if (!next.is_open() && current.is_open()) open_.erase(step.id);
  current = std::move(next);
  step.effects.records.push_back(transaction_record(step.id, &current, step.at.cluster_version));
  step.entry->position = ++position_;
  step.effects.changes.push_back(
      {step.id, position_, current.state, current.producer, partition_count(current.partitions), cause});
  SQUALL_ASSERT(open_.size() <= entries_.size(), "a transactional id has at most one open transaction");
}

// ---- timers ----

Instant TransactionCoordinator::next_deadline() const {
  if (entries_.empty()) return end_of_time;
  return std::min({next_hold_check_, open_.empty() ? end_of_time : next_timeout_check_, next_expiration_check_});
}

TransactionEffects TransactionCoordinator::tick(const TransactionMoment& at) {
  TransactionEffects effects;
  reject_overdue(at, effects);
  if (at.now >= next_timeout_check_) {
    next_timeout_check_ = at.now + config_.timeout_check_interval;
    abort_timed_out(at, effects);
  }
  if (at.now >= next_expiration_check_) {
    next_expiration_check_ = at.now + config_.expiration_check_interval;
    expire_ids(at, effects);
  }
  return effects;
}

void TransactionCoordinator::reject_overdue(const TransactionMoment& at, TransactionEffects& effects) {
  if (at.now < next_hold_check_) return;
  next_hold_check_ = end_of_time;
  for (auto id = holding_.begin(); id != holding_.end();) {
    Entry& entry = entries_.at(*id);
    SQUALL_ASSERT(!entry.held.empty() && entry.metadata.is_prepared(), "the index of held requests matches the entries");
    for (Held& held : std::exchange(entry.held, {})) {
      if (at.now < held.until) {
        next_hold_check_ = std::min(next_hold_check_, held.until);
        entry.held.push_back(std::move(held));
      } else {
        reached<"transactions: a request is rejected because markers are slow">();
        effects.replies.push_back({held.request_id, entry.position, {.error = ErrorCode::concurrent_transactions}});
      }
    }
    id = entry.held.empty() ? holding_.erase(id) : std::next(id);
  }
}

void TransactionCoordinator::abort_timed_out(const TransactionMoment& at, TransactionEffects& effects) {
  std::size_t aborted = 0;
  for (const std::string& id : open_) {
    Entry& entry = entries_.at(id);
    const TransactionMetadata& current = entry.metadata;
    if (current.state != TransactionState::ongoing) continue;
    // The stored start survives a failover, but may come from a wall clock that was ahead. The monotonic clock limits the
    // delay.
    const bool is_overdue_by_wall_clock = current.start_ms < at.wall_ms - current.timeout_ms;
    if (!is_overdue_by_wall_clock && to_ms(at.now - entry.ongoing_since) <= current.timeout_ms) continue;
    reached<"transactions: a transaction times out">();
    Step step{.at = at, .effects = effects, .id = id, .entry = &entry};
    abort_and_fence(step, Cause::timed_out);
    if (++aborted < config_.slice_size) continue;
    next_timeout_check_ = at.now;
    return;
  }
}

void TransactionCoordinator::expire_ids(const TransactionMoment& at, TransactionEffects& effects) {
  std::size_t visited = 0;
  for (auto entry = entries_.lower_bound(std::exchange(expire_from_, {})); entry != entries_.end(); ++visited) {
    if (visited == config_.slice_size) {
      reached<"transactions: an expiry check takes several slices">();
      expire_from_ = entry->first;
      next_expiration_check_ = at.now;
      return;
    }
    const TransactionMetadata& current = entry->second.metadata;
    if (current.is_open() || current.update_ms > at.wall_ms - to_ms(config_.id_expiration)) {
      ++entry;
      continue;
    }
    reached<"transactions: a transactional id expires">();
    SQUALL_ASSERT(current.partitions.empty() && entry->second.held.empty(),
                  "an expired id leaves no partition or request waiting");
    effects.records.push_back(transaction_record(entry->first, nullptr, at.cluster_version));
    last_tombstone_ = ++position_;
    entry = entries_.erase(entry);
  }
}

}  // namespace squall::broker
