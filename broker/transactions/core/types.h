// The inputs and effects of the transaction coordinator's state machine.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "broker/coordinator/slice.h"
#include "broker/transactions/core/transaction.h"
#include "core/base/time.h"
#include "core/protocol/error_code.h"

namespace squall::broker {

struct TransactionConfig {
  std::int32_t timeout_ms_max = 900'000;
  Duration timeout_check_interval = std::chrono::seconds{10};
  Duration id_expiration = std::chrono::days{7};
  Duration expiration_check_interval = std::chrono::hours{1};
  // How long a request waits for the previous transaction's markers before it gets CONCURRENT_TRANSACTIONS.
  Duration hold_max = std::chrono::milliseconds{100};
  ProducerEpoch initial_epoch{0};  // of a new transactional id
  std::size_t batch_bytes_max = std::size_t{1} << 20;
  std::size_t slice_size = coordinator_slice;
};

struct TransactionMoment {
  Instant now{};
  std::int64_t wall_ms = 0;
  std::int16_t cluster_version = 0;  // the finalized transaction.version
};

// ---- requests ----

struct InitTransactions {
  std::int32_t timeout_ms = 0;
  std::optional<TransactionalProducer> expected{};  // set by a running producer that wants a new epoch (KIP-360)
};

struct AddToTransaction {
  TransactionalProducer producer{};
  TransactionPartitions partitions{};
  std::int16_t client_version = 0;
};

struct VerifyInTransaction {
  TransactionalProducer producer{};
  TransactionPartitions partitions{};
};

struct EndTransaction {
  TransactionalProducer producer{};
  bool commit = false;
  std::int16_t client_version = 0;
};

struct DescribeTransaction {};

struct TransactionRequest {
  std::string id;  // the transactional id
  std::variant<InitTransactions, AddToTransaction, VerifyInTransaction, EndTransaction, DescribeTransaction> body;
  ProducerId unused_id = no_producer;  // see TransactionResponse::needs_producer_id
};

// ---- effects ----

struct TransactionResponse {
  protocol::ErrorCode error = protocol::ErrorCode::none;
  // Nothing has changed. The caller allocates a producer id, and repeats the request with it as `unused_id`.
  bool needs_producer_id = false;
  TransactionalProducer producer{};  // to be used from now on
  TransactionPartitions missing{};   // verified partitions that are not in the transaction
  std::optional<TransactionMetadata> described{};
};

// Every effect with an `after` waits until that position is committed.
struct TransactionReply {
  CoordinatorRequestId request = 0;
  CoordinatorPosition after = 0;
  TransactionResponse response;
};

// The markers of one transaction. `TransactionCoordinator::markers_written` reports when all are committed.
struct TransactionMarkers {
  std::string id;
  CoordinatorPosition after = 0;
  TransactionalProducer producer;
  bool commit = false;
  std::int16_t version = 0;
  TransactionPartitions partitions;
};

// For events and metrics.
struct TransactionChange {
  enum class Cause : std::uint8_t { progress, fenced, timed_out };

  std::string id;
  CoordinatorPosition after = 0;
  TransactionState state = TransactionState::empty;
  TransactionalProducer producer;
  std::size_t partitions = 0;
  Cause cause = Cause::progress;
};

struct TransactionEffects {
  std::vector<CoordinatorRecord> records;
  std::vector<TransactionReply> replies;
  std::vector<TransactionMarkers> markers;
  std::vector<TransactionChange> changes;
};

}  // namespace squall::broker
