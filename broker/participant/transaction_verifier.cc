#include "broker/participant/transaction_verifier.h"

#include <algorithm>

#include "broker/groups/core/coordinator_key.h"
#include "broker/partition/topic_lookup.h"
#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/protocol/internal_topics.h"
#include "core/runtime/deadline.h"

namespace squall::broker {

using protocol::ErrorCode;

namespace {

constexpr std::size_t verification_connections = 16;
// Well below the clients' default request.timeout.ms, so that they get a retriable error and keep their connection.
constexpr Duration verification_timeout = std::chrono::seconds{10};
constexpr std::string_view verification_setting = "transaction.partition.verification.enable";

// The coordinator's result by topic and partition. A request may be long, and may repeat a partition.
using VerificationErrors = std::map<std::pair<std::string_view, std::int32_t>, ErrorCode>;

VerificationErrors::key_type key_of_write(const WriteToVerify& write) {
  const log::TopicPartition& name = write.partition->name();
  return {name.topic, name.partition.value()};
}

void add_to_request(const VerificationErrors& errors, TransactionVerifier::Transaction& transaction) {
  auto& topics = transaction.topics;
  for (const auto& [key, error] : errors) {
    if (topics.empty() || topics.back().name != key.first) topics.emplace_back().name = key.first;
    topics.back().partitions.push_back(key.second);
  }
}

void take_coordinator_errors(const TransactionVerifier::Result& result, VerificationErrors& errors) {
  for (const auto& topic : result.topic_results) {
    for (const auto& partition : topic.results_by_partition) {
      const auto found = errors.find({topic.name, partition.partition_index});
      if (found != errors.end()) found->second = protocol::error_from_wire(partition.partition_error_code);
    }
  }
}

ErrorCode error_for_producer(ErrorCode error, TransactionProtocol protocol) {
  switch (error) {
    case ErrorCode::producer_fenced: return ErrorCode::invalid_producer_epoch;
    case ErrorCode::transaction_abortable:
      return protocol == TransactionProtocol::original ? ErrorCode::invalid_txn_state : error;
    // The last two come from a coordinator whose metadata lags.
    case ErrorCode::not_coordinator:
    case ErrorCode::coordinator_not_available:
    case ErrorCode::unknown_topic_or_partition:
    case ErrorCode::operation_not_attempted:
      reached<"broker: a write cannot be verified because its coordinator is unavailable">();
      return ErrorCode::coordinator_load_in_progress;
    default: return error;
  }
}

bool has_concurrent_transactions(const TransactionVerifier::Result& result) {
  return std::ranges::any_of(result.topic_results, [](const auto& topic) {
    return std::ranges::any_of(topic.results_by_partition, [](const auto& partition) {
      return partition.partition_error_code == to_wire(ErrorCode::concurrent_transactions);
    });
  });
}

}  // namespace

// One request to a coordinator. Its calls are done when this is destroyed, even if the sending fiber is cancelled.
class TransactionVerifier::InFlight {
 public:
  // Takes the queued calls, at most one of each transactional id: the response identifies them by it.
  explicit InFlight(Destination& destination) : destination_{destination} {
    ++destination.requests_in_flight;
    for (const auto& call : destination.queued) {
      call->is_sent = calls_.try_emplace(call->transaction.transactional_id, call).second;
      if (call->is_sent) destination.sent.push_back(call);
    }
    std::erase_if(destination.queued, [](const auto& call) { return call->is_sent; });
  }
  ~InFlight() {
    for (const auto& [id, call] : calls_) call->is_done = true;
    std::erase_if(destination_.sent, [](const auto& call) { return call->is_done; });
    --destination_.requests_in_flight;
    destination_.changed.wake_all();
  }
  InFlight(const InFlight&) = delete;
  InFlight& operator=(const InFlight&) = delete;

  [[nodiscard]] const std::map<std::string_view, std::shared_ptr<Call>>& calls() const { return calls_; }

 private:
  Destination& destination_;
  std::map<std::string_view, std::shared_ptr<Call>> calls_;
};

TransactionVerifier::TransactionVerifier(runtime::World& world, const BrokerConfig& config, const AppliedMetadata& applied,
                                         const MetadataSource& published, LocalCoordinator local)
    : world_{world},
      config_{config},
      applied_{applied},
      local_{std::move(local)},
      channel_{world, config, published, "txn-verification", verification_connections},
      is_enabled_{config.boolean(verification_setting)},
      verifications_{world.metrics().counter("squall_broker_transaction_verifications_total")},
      failures_{world.metrics().counter("squall_broker_transaction_verification_failures_total")},
      wait_us_{world.metrics().counter("squall_broker_transaction_verification_seconds_total")} {}

void TransactionVerifier::verify(const ProducerToVerify& producer, std::span<WriteToVerify> writes,
                                 const std::function<void()>& before_waiting) {
  const bool adds = producer.protocol == TransactionProtocol::version_2;
  if (!adds && !is_enabled_) return;
  Transaction transaction;
  std::vector<WriteToVerify*> asked;
  for (WriteToVerify& write : writes) {
    const auto guard = write.partition->log().begin_verification(
        {.producer_id = producer.id, .producer_epoch = producer.epoch, .first_sequence = write.first_sequence}, adds);
    if (!guard) {
      write.error = error_code_of(guard.error());
      continue;
    }
    write.rules.guard = *guard;
    if (*guard == log::VerificationGuard::none) continue;
    asked.push_back(&write);
  }
  if (asked.empty()) return;
  VerificationErrors errors;
  for (const WriteToVerify* write : asked) errors.emplace(key_of_write(*write), ErrorCode::coordinator_not_available);
  add_to_request(errors, transaction);
  transaction.transactional_id = producer.transactional_id;
  transaction.producer_id = producer.id.value();
  transaction.producer_epoch = producer.epoch.value();
  transaction.verify_only = !adds;
  before_waiting();
  const Instant began = world_.now();
  const std::optional<Result> result = ask_until_decided(transaction);
  wait_us_.add(static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::microseconds>(world_.now() - began).count()));
  verifications_.add();
  if (result) take_coordinator_errors(*result, errors);
  for (WriteToVerify* write : asked) {
    write->error = error_for_producer(errors.at(key_of_write(*write)), producer.protocol);
    if (write->error != ErrorCode::none) failures_.add();
  }
}

// Under version 2 a producer begins its next transaction while the markers of the previous one are still being written.
std::optional<TransactionVerifier::Result> TransactionVerifier::ask_until_decided(const Transaction& transaction) {
  const Instant began = world_.now();
  while (true) {
    std::optional<Result> result = ask(transaction);
    if (!result || transaction.verify_only || !has_concurrent_transactions(*result)) return result;
    if (world_.now() - began >= config_.milliseconds("add.partitions.to.txn.retry.backoff.max.ms")) return result;
    runtime::sleep_for(world_, config_.milliseconds("add.partitions.to.txn.retry.backoff.ms"));
  }
}

NodeId TransactionVerifier::coordinator_of(std::string_view transactional_id) const {
  const MetadataImage::Topic topic = applied_.image().find(protocol::transaction_state_topic_name);
  if (topic == nullptr || topic->partitions.empty()) return no_node;
  return topic->partition(coordinator_partition(transactional_id, static_cast<std::int32_t>(topic->partitions.size())))->leader;
}

std::optional<TransactionVerifier::Result> TransactionVerifier::ask(const Transaction& transaction) {
  constexpr std::int16_t version_with_abortable_errors = 5;
  const NodeId coordinator = coordinator_of(transaction.transactional_id);
  if (coordinator == no_node) return std::nullopt;
  if (coordinator == config_.node_id) {
    protocol::AddPartitionsToTxnRequest request;
    request.transactions.push_back(transaction);
    return std::move(local_(request, version_with_abortable_errors).results_by_transaction.front());
  }
  Destination& destination = destinations_.try_emplace(coordinator, world_).first->second;
  const auto call = std::make_shared<Call>(transaction);
  destination.queued.push_back(call);
  while (!call->is_done) {
    if (!call->is_sent && destination.requests_in_flight < verification_connections) {
      send_queued(coordinator, destination);
    } else {
      (void)destination.changed.wait();
    }
  }
  return std::move(call->result);
}

void TransactionVerifier::send_queued(NodeId coordinator, Destination& destination) {
  const InFlight in_flight{destination};
  SQUALL_ASSERT(!in_flight.calls().empty(), "an unsent verification is queued");
  SQUALL_ASSERT(destination.requests_in_flight <= verification_connections, "each verification request has a connection");
  protocol::AddPartitionsToTxnRequest request;
  for (const auto& [id, call] : in_flight.calls()) request.transactions.push_back(call->transaction);
  auto response = channel_.call(coordinator, request, runtime::deadline_in(world_, verification_timeout));
  if (!response) return;
  for (Result& result : response->results_by_transaction) {
    const auto call = in_flight.calls().find(result.transactional_id);
    if (call != in_flight.calls().end()) call->second->result = std::move(result);
  }
}

void TransactionVerifier::follow() {
  const MetadataImage& image = applied_.image();
  const auto setting =
      dynamic_value(verification_setting, node_settings(image, config_), image.config_of(ConfigResource::broker, ""), config_);
  is_enabled_ = lower_case(setting.value_or("")) != "false";
  for (const auto& [broker, destination] : destinations_) {
    const auto has_moved = [&](const auto& call) { return coordinator_of(call->transaction.transactional_id) != broker; };
    if (std::ranges::any_of(destination.sent, has_moved)) channel_.disconnect(broker);
  }
}

}  // namespace squall::broker
