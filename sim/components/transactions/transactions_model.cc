#include "sim/components/transactions/transactions_model.h"

#include <fmt/format.h>

#include <array>

namespace squall::components::transactions_search {
namespace {

using protocol::ErrorCode;

IdState entered(IdState state, Phase phase, const Cluster& cluster) {
  state.phase = phase;
  state.previous_id = state.producer.id;
  state.update_ms = cluster.wall_ms;
  return state;
}

Decision initialised(const IdState& state, Producer producer, std::int32_t retry_epoch, const Request& request,
                     const Cluster& cluster) {
  IdState next = entered(state, Phase::empty, cluster);
  // Kafka forgets the previous id here, and so fences the second retry of a request that replaced it.
  if (producer == state.producer) next.previous_id = state.previous_id;
  next.producer = producer;
  next.retry_epoch = retry_epoch;
  next.timeout_ms = request.timeout_ms;
  next.start_ms = -1;
  return {.producer = producer, .next = next};
}

Decision decide_init(const std::optional<IdState>& state, const Request& request, const Cluster& cluster) {
  if (request.timeout_ms < 1 || request.timeout_ms > timeout_ms_max) return {ErrorCode::invalid_transaction_timeout};
  if (!state) {
    const Producer first{request.unused_id, cluster.initial_epoch};
    return initialised({.producer = first, .previous_id = first.id}, first, -1, request, cluster);
  }
  if (state->is_prepared()) return {ErrorCode::concurrent_transactions};
  const Producer current = state->producer;
  if (const auto& sender = request.producer; sender && sender != current) {
    const bool owns_id = sender->id == current.id || (sender->id == state->previous_id && sender->epoch >= last_client_epoch);
    // Squall: a stale producer does not abort the ongoing transaction.
    if (!owns_id || sender->epoch != state->retry_epoch || state->phase == Phase::ongoing) return {ErrorCode::producer_fenced};
    if (current.epoch <= last_client_epoch) return initialised(*state, current, state->retry_epoch, request, cluster);
  }
  if (state->phase == Phase::ongoing) return {.error = ErrorCode::concurrent_transactions, .next = fenced(*state, cluster)};
  const Producer next =
      current.epoch < last_client_epoch ? Producer{current.id, current.epoch + 1} : Producer{request.unused_id, 0};
  return initialised(*state, next, request.producer ? request.producer->epoch : -1, request, cluster);
}

Decision decide_partitions(const IdState& state, const Request& request, const Cluster& cluster) {
  Partitions missing = request.partitions;
  for (const std::int32_t partition : state.partitions) missing.erase(partition);
  if (request.api == Api::verify || missing.empty()) return {.missing = missing};
  IdState next = entered(state, Phase::ongoing, cluster);
  next.partitions.merge(missing);
  next.new_protocol = request.new_protocol;
  if (state.is_idle()) next.start_ms = cluster.wall_ms;
  return {.next = next};
}

bool has_outcome(const IdState& state, bool commit) {
  return state.phase == (commit ? Phase::complete_commit : Phase::complete_abort);
}

Decision decide_end(const IdState& state, const Request& request, const Cluster& cluster) {
  if (state.is_idle()) {
    if (!request.new_protocol) return {has_outcome(state, request.commit) ? ErrorCode::none : ErrorCode::invalid_txn_state};
    // An abort is valid, because the producer cannot know whether a leader has added a partition.
    if (request.commit) return {ErrorCode::invalid_txn_state};
  }
  IdState next = entered(state, request.commit ? Phase::prepare_commit : Phase::prepare_abort, cluster);
  next.new_protocol = request.new_protocol;
  if (!request.new_protocol) return {.next = next};
  if (state.is_idle()) next.start_ms = cluster.wall_ms;
  next.retry_epoch = next.producer.epoch++;
  if (next.producer.epoch > last_client_epoch) next.next_id = request.unused_id;
  return {.producer = completed(next, cluster).producer, .next = next};
}

bool repeats_end(const IdState& state, const Request& request) {
  if (request.api != Api::end || !request.new_protocol) return false;
  return request.producer == (state.producer.epoch == 0 ? Producer{state.previous_id, last_client_epoch}
                                                        : Producer{state.producer.id, state.producer.epoch - 1});
}

Decision decide_repeated_end(const IdState& state, const Request& request, const Cluster& cluster) {
  if (state.phase == Phase::empty || state.phase == Phase::ongoing) return {ErrorCode::producer_fenced};
  if (!has_outcome(state, request.commit)) return {ErrorCode::invalid_txn_state};
  if (state.producer.epoch <= last_client_epoch) return {.producer = state.producer};
  // Squall: after the coordinator's own abort, the next request replaces an exhausted id. Kafka does so in the abort.
  IdState next = entered(state, state.phase, cluster);
  next.producer = {request.unused_id, 0};
  return {.producer = next.producer, .next = next};
}

}  // namespace

Decision decide(const std::optional<IdState>& state, const Request& request, const Cluster& cluster) {
  if (request.api == Api::describe) return {state ? ErrorCode::none : ErrorCode::transactional_id_not_found};
  if (request.api == Api::init) return decide_init(state, request, cluster);
  if (!state) return {ErrorCode::invalid_producer_id_mapping};
  if (state->is_prepared() && may_be_held(request)) return {ErrorCode::concurrent_transactions};
  if (repeats_end(*state, request)) return decide_repeated_end(*state, request, cluster);
  if (request.producer->id != state->producer.id) return {ErrorCode::invalid_producer_id_mapping};
  if (request.producer->epoch != state->producer.epoch) return {ErrorCode::producer_fenced};
  if (state->is_prepared()) return {ErrorCode::concurrent_transactions};
  return request.api == Api::end ? decide_end(*state, request, cluster) : decide_partitions(*state, request, cluster);
}

bool may_be_held(const Request& request) {
  return request.api == Api::init || request.api == Api::add || (request.api == Api::end && request.new_protocol);
}

IdState fenced(const IdState& state, const Cluster& cluster) {
  IdState next = entered(state, Phase::prepare_abort, cluster);
  next.new_protocol = cluster.version == 2;
  next.retry_epoch = next.new_protocol ? state.producer.epoch : -1;
  ++next.producer.epoch;
  return next;
}

IdState completed(const IdState& state, const Cluster& cluster) {
  IdState next = entered(state, state.phase == Phase::prepare_commit ? Phase::complete_commit : Phase::complete_abort, cluster);
  if (state.next_id >= 0) next.producer = {state.next_id, 0};
  next.next_id = -1;
  next.partitions.clear();
  return next;
}

IdState stored(IdState state, const Cluster& cluster) {
  // Kafka writes version 0 for the new protocol too, which loses a producer id that it has given out.
  if (cluster.version == 0 && !state.new_protocol) state.previous_id = -1;
  state.retry_epoch = -1;
  // Squall: the bump at the end of a transaction can still be retried after a failover.
  if (state.new_protocol && state.phase != Phase::empty && state.phase != Phase::ongoing)
    state.retry_epoch = state.producer.epoch == 0 ? last_client_epoch : state.producer.epoch - 1;
  return state;
}

std::string_view text(Phase phase) {
  constexpr std::array names{"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"};
  return names.at(static_cast<std::size_t>(phase));
}

std::string text(const Producer& producer) { return fmt::format("producer {} epoch {}", producer.id, producer.epoch); }

std::string text(const Partitions& partitions) {
  std::string list;
  for (const std::int32_t partition : partitions) list.append(list.empty() ? "" : " ").append(std::to_string(partition));
  return fmt::format("partitions [{}]", list);
}

std::string text(const std::optional<IdState>& state) {
  if (!state) return "no state";
  return fmt::format(
      "{} ({}, previous id {}, next id {}, retry epoch {}, timeout {} ms, {}, started at {}, updated at {}, {} protocol)",
      text(state->phase), text(state->producer), state->previous_id, state->next_id, state->retry_epoch, state->timeout_ms,
      text(state->partitions), state->start_ms, state->update_ms, state->new_protocol ? "new" : "old");
}

std::string text(const Request& request) {
  constexpr std::array names{"init", "add", "verify", "abort", "describe"};
  const std::string name =
      request.api == Api::end && request.commit ? "commit" : names.at(static_cast<std::size_t>(request.api));
  return request.producer ? name + " from " + text(*request.producer) : name;
}

}  // namespace squall::components::transactions_search
