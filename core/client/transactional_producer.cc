#include "core/client/transactional_producer.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "core/base/reached.h"
#include "core/client/producer_core.h"
#include "core/protocol/messages/add_offsets_to_txn.h"
#include "core/protocol/messages/add_partitions_to_txn.h"
#include "core/protocol/messages/end_txn.h"
#include "core/protocol/messages/init_producer_id.h"
#include "core/protocol/messages/txn_offset_commit.h"
#include "core/runtime/deadline.h"

namespace squall::client {

using protocol::ErrorCode;

namespace {

constexpr std::int16_t add_partitions_of_clients_max = 3;  // later versions are for brokers
// The last versions of EndTxn and TxnOffsetCommit under the old protocol, and those of transaction.version 2.
constexpr std::int16_t old_protocol_version_max = 4;
constexpr std::int16_t new_protocol_version_max = 5;

constexpr auto top_level_code = [](const auto& response) { return static_cast<ErrorCode>(response.error_code); };

ErrorCode add_partitions_code(const protocol::AddPartitionsToTxnResponse& response) {
  ErrorCode first = ErrorCode::none;
  for (const auto& topic : response.results_by_topic_v3_and_below) {
    for (const auto& partition : topic.results_by_partition) {
      const auto code = static_cast<ErrorCode>(partition.partition_error_code);
      if (code != ErrorCode::none && (first == ErrorCode::none || first == ErrorCode::operation_not_attempted)) first = code;
    }
  }
  return first;
}

ErrorCode offset_commit_code(const protocol::TxnOffsetCommitResponse& response) {
  for (const auto& topic : response.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code != 0) return static_cast<ErrorCode>(partition.error_code);
    }
  }
  return ErrorCode::none;
}

template <class Topic>
Topic& topic_entry(std::vector<Topic>& topics, const std::string& name) {
  const auto found = std::ranges::find(topics, name, &Topic::name);
  if (found != topics.end()) return *found;
  topics.emplace_back().name = name;
  return topics.back();
}

bool is_fatal_for_batch(const Error& error) {
  using enum ErrorCode;
  constexpr std::array codes{producer_fenced, invalid_producer_id_mapping, transactional_id_authorization_failed,
                             cluster_authorization_failed, unsupported_version};
  return error.failure == Failure::unsupported || std::ranges::count(codes, error.code) > 0;
}

bool is_abortable_for_request(const Error& error) {
  using enum ErrorCode;
  constexpr std::array codes{transaction_abortable,      unknown_producer_id, topic_authorization_failed,
                             group_authorization_failed, unknown_member_id,   illegal_generation,
                             fenced_instance_id,         stale_member_epoch,  group_id_not_found};
  return error.failure == Failure::timed_out || std::ranges::count(codes, error.code) > 0;
}

ProducerOptions with_transactional_id(ProducerOptions options, const std::string& transactional_id) {
  constexpr std::size_t deduplicated_batches = 5;
  options.acks = Acks::all;
  options.idempotence = true;
  options.in_flight_max = std::min(options.in_flight_max, deduplicated_batches);
  options.transactional_id = transactional_id;
  return options;
}

}  // namespace

TransactionalProducer::TransactionalProducer(runtime::World& world, ClusterOptions cluster, ProducerOptions producer,
                                             TransactionOptions options)
    : world_{&world},
      options_{std::move(options)},
      block_max_{producer.block_max},
      producer_{world, std::move(cluster), with_transactional_id(std::move(producer), options_.transactional_id)},
      coordinator_{producer_.cluster(), CoordinatorType::transaction, options_.transactional_id, options_.on_failed_attempt} {}

// ---- states ----

Result<void> TransactionalProducer::require(bool is_valid_state) const {
  if (is_valid_state) return {};
  if (state_ == State::fatal || state_ == State::abortable) return std::unexpected{error_};
  return std::unexpected{Error{.failure = Failure::invalid, .detail = "not valid in this state of the transaction"}};
}

Result<void> TransactionalProducer::require_open() {
  if (const std::optional<Error>& error = producer_.core_->transaction_error(); error && state_ == State::in_transaction) {
    return fail(is_fatal_for_batch(*error) ? State::fatal : State::abortable, *error);
  }
  return require(state_ == State::in_transaction);
}

std::unexpected<Error> TransactionalProducer::fail(State state, const Error& error) {
  state_ = state;
  error_ = error;
  producer_.core_->fail_unsent(error);
  return std::unexpected{error};
}

std::unexpected<Error> TransactionalProducer::fail_request(const Error& error) {
  if (error.failure == Failure::timed_out || error.code == ErrorCode::unknown_producer_id) needs_bump_ = true;
  return fail(is_abortable_for_request(error) ? State::abortable : State::fatal, error);
}

bool TransactionalProducer::may_use_version_2() const {
  return !options_.old_protocol && coordinator_.transaction_version() >= 2;
}

// ---- operations ----

Result<void> TransactionalProducer::init_producer_id(Instant deadline) {
  protocol::InitProducerIdRequest request;
  request.transactional_id = options_.transactional_id;
  request.transaction_timeout_ms = static_cast<std::int32_t>(std::min<std::int64_t>(to_ms(options_.timeout), INT32_MAX));
  request.producer_id = id_.value();
  request.producer_epoch = epoch_.value();
  const auto response = coordinator_.call(request, INT16_MAX, top_level_code, deadline);
  if (!response && response.error().failure == Failure::timed_out) return std::unexpected{response.error()};
  if (!response) return fail(State::fatal, response.error());
  id_ = ProducerId{response->producer_id};
  epoch_ = ProducerEpoch{response->producer_epoch};
  version_2_ = may_use_version_2();
  needs_bump_ = false;
  state_ = State::ready;
  return {};
}

Result<void> TransactionalProducer::init(Instant deadline) {
  if (auto valid = require(state_ == State::uninitialized); !valid) return valid;
  return init_producer_id(deadline);
}

Result<void> TransactionalProducer::bump_epoch(Instant deadline) {
  if (auto valid = require(state_ == State::ready); !valid) return valid;
  return init_producer_id(deadline);
}

Result<void> TransactionalProducer::begin() {
  if (auto valid = require(state_ == State::ready); !valid) return valid;
  producer_.core_->start_transaction({.id = id_, .epoch = epoch_}, version_2_);
  partitions_.clear();
  state_ = State::in_transaction;
  return {};
}

Result<void> TransactionalProducer::add_partitions(std::span<const TopicPartition> partitions, Instant deadline) {
  if (auto open = require_open(); !open) return open;
  protocol::AddPartitionsToTxnRequest request;
  for (const TopicPartition& one : partitions) {
    if (!partitions_.insert(one).second) continue;
    started_ = true;
    topic_entry(request.v3_and_below_topics, one.topic).partitions.push_back(one.partition.value());
  }
  if (version_2_ || request.v3_and_below_topics.empty()) return {};
  request.v3_and_below_transactional_id = options_.transactional_id;
  request.v3_and_below_producer_id = id_.value();
  request.v3_and_below_producer_epoch = epoch_.value();
  // librdkafka's records expire during this request. It then aborts a transaction that the coordinator has not begun, and
  // INVALID_TXN_STATE is fatal.
  const bool expires = producer_.cluster().is(Library::librdkafka);
  if (expires) deadline = std::min(deadline, runtime::deadline_in(*world_, options_.timeout));
  const auto response = coordinator_.call(request, add_partitions_of_clients_max, add_partitions_code, deadline);
  if (!response && expires && !known_to_coordinator_ && response.error().failure == Failure::timed_out)
    return fail(State::fatal, response.error());
  if (!response) return fail_request(response.error());
  known_to_coordinator_ = true;
  return {};
}

Result<void> TransactionalProducer::send(const ProducerRecord& record, DeliveryListener* listener, std::uint64_t tag) {
  if (!record.partition) return std::unexpected{Error{.failure = Failure::invalid, .detail = "the record needs a partition"}};
  const std::array partition{TopicPartition{.topic = std::string{record.topic}, .partition = *record.partition}};
  if (auto added = add_partitions(partition, runtime::deadline_in(*world_, block_max_)); !added) return added;
  if (auto sent = producer_.send(record, listener, tag); !sent) return fail(State::abortable, sent.error());
  return {};
}

Result<void> TransactionalProducer::flush(Instant deadline) {
  if (auto open = require_open(); !open) return open;
  const Result<void> flushed = producer_.flush(deadline);
  if (auto open = require_open(); !open) return open;
  return flushed;
}

Result<void> TransactionalProducer::send_offsets(const GroupMetadata& group, std::span<const GroupOffset> offsets,
                                                 Instant deadline) {
  if (auto open = require_open(); !open || offsets.empty()) return open;
  started_ = true;
  if (!version_2_) {
    protocol::AddOffsetsToTxnRequest add;
    add.transactional_id = options_.transactional_id;
    add.producer_id = id_.value();
    add.producer_epoch = epoch_.value();
    add.group_id = group.group;
    if (const auto added = coordinator_.call(add, INT16_MAX, top_level_code, deadline); !added)
      return fail_request(added.error());
    known_to_coordinator_ = true;
  }
  protocol::TxnOffsetCommitRequest request;
  request.transactional_id = options_.transactional_id;
  request.group_id = group.group;
  request.producer_id = id_.value();
  request.producer_epoch = epoch_.value();
  request.generation_id_or_member_epoch = group.membership.generation;
  request.member_id = group.membership.member_id;
  request.group_instance_id = group.instance_id;
  for (const GroupOffset& one : offsets) {
    auto& partition = topic_entry(request.topics, one.partition.topic).partitions.emplace_back();
    partition.partition_index = one.partition.partition.value();
    partition.committed_offset = one.offset.value();
    partition.committed_leader_epoch = one.leader_epoch.value();
  }
  if (!group_coordinator_ || group_coordinator_->key() != group.group) {
    group_coordinator_.emplace(producer_.cluster(), CoordinatorType::group, group.group, options_.on_failed_attempt);
  }
  const std::int16_t version_max = version_2_ ? new_protocol_version_max : old_protocol_version_max;
  const auto response = group_coordinator_->call(request, version_max, offset_commit_code, deadline);
  if (!response) return fail_request(response.error());
  return {};
}

Result<void> TransactionalProducer::commit(Instant deadline) {
  if (state_ != State::committing) {
    if (auto flushed = flush(deadline); !flushed) return flushed;
    state_ = State::committing;
  }
  return end(true, deadline);
}

Result<void> TransactionalProducer::abort(Instant deadline) {
  (void)require_open();  // a batch may have failed fatally
  const bool may_abort = state_ == State::in_transaction || state_ == State::abortable || state_ == State::aborting;
  if (auto valid = require(may_abort); !valid) return valid;
  state_ = State::aborting;
  producer_.core_->fail_unsent({.failure = Failure::closed, .detail = "the transaction was aborted"});
  if (auto flushed = producer_.flush(deadline); !flushed) return flushed;
  if (producer_.core_->transaction_error()) needs_bump_ = true;
  return end(false, deadline);
}

// Under the old protocol, EndTxn is invalid unless the coordinator has added something. If that is unknown, the epoch bump
// aborts the transaction.
Result<void> TransactionalProducer::end(bool commits, Instant deadline) {
  if (version_2_ ? started_ : known_to_coordinator_) {
    protocol::EndTxnRequest request;
    request.transactional_id = options_.transactional_id;
    request.producer_id = id_.value();
    request.producer_epoch = epoch_.value();
    request.committed = commits;
    const std::int16_t version_max = version_2_ ? new_protocol_version_max : old_protocol_version_max;
    const auto response = coordinator_.call(request, version_max, top_level_code, deadline);
    if (!response && response.error().failure == Failure::timed_out) return std::unexpected{response.error()};
    if (!response) return commits ? fail_request(response.error()) : fail(State::fatal, response.error());
    if (response->producer_id != no_producer.value()) {
      if (response->producer_id != id_.value()) reached<"client: EndTxn returns a new producer id">();
      id_ = ProducerId{response->producer_id};
      epoch_ = ProducerEpoch{response->producer_epoch};
      needs_bump_ = false;
    }
  }
  started_ = false;
  known_to_coordinator_ = false;
  // An upgrade to version 2 needs a new epoch, which fences the requests of the old protocol.
  if (needs_bump_ || (!version_2_ && may_use_version_2())) {
    reached<"client: a transactional producer bumps its epoch">();
    return init_producer_id(deadline);
  }
  state_ = State::ready;
  return {};
}

}  // namespace squall::client
