// The state of one transactional id, and its record in `__transaction_state` (KIP-98, KIP-360, KIP-890).
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "broker/coordinator/record.h"
#include "core/base/types.h"
#include "core/protocol/messages/transaction_records.h"

namespace squall::broker {

// The values are stored. Kafka has two more states, Dead and PrepareEpochFence, which it never stores.
enum class TransactionState : std::uint8_t {
  empty = 0,
  ongoing = 1,
  prepare_commit = 2,
  prepare_abort = 3,
  complete_commit = 4,
  complete_abort = 5,
};

// Kafka's name, such as "PrepareCommit".
[[nodiscard]] std::string_view to_string(TransactionState state);
[[nodiscard]] bool is_transaction_state_name(std::string_view name);

inline constexpr ProducerEpoch unset_epoch{-1};
// Only markers carry this epoch. It is never given to a producer, so that every producer can still be fenced.
inline constexpr ProducerEpoch final_epoch{std::numeric_limits<std::int16_t>::max()};
// From this level of transaction.version on, the epoch is bumped at the end of every transaction.
inline constexpr std::int16_t epoch_bump_version = 2;

struct TransactionalProducer {
  ProducerId id = no_producer;
  ProducerEpoch epoch = unset_epoch;

  // Whether the next epoch needs a new producer id.
  [[nodiscard]] bool is_exhausted() const { return epoch >= final_epoch - 1; }
  bool operator==(const TransactionalProducer&) const = default;
};

// Partition indexes by topic name. No set is empty.
using TransactionPartitions = std::map<std::string, std::set<std::int32_t>, std::less<>>;

[[nodiscard]] std::size_t partition_count(const TransactionPartitions& partitions);

struct TransactionMetadata {
  TransactionalProducer producer{};
  ProducerId previous_id = no_producer;  // before the last transition
  ProducerId next_id = no_producer;      // replaces an exhausted id when the transaction completes
  // The epoch with which the current producer may retry its last epoch bump. It is not stored.
  ProducerEpoch last_epoch = unset_epoch;
  std::int32_t timeout_ms = 0;
  TransactionState state = TransactionState::empty;
  TransactionPartitions partitions{};
  std::int64_t start_ms = -1;  // wall clock
  std::int64_t update_ms = -1;
  std::int16_t client_version = 0;  // the transaction.version of the protocol that the transaction uses

  // The outcome is decided, and markers are being written.
  [[nodiscard]] bool is_prepared() const {
    return state == TransactionState::prepare_commit || state == TransactionState::prepare_abort;
  }
  [[nodiscard]] bool is_open() const { return state == TransactionState::ongoing || is_prepared(); }
  bool operator==(const TransactionMetadata&) const = default;
};

// `cluster_version` is the finalized transaction.version. A null `metadata` gives a tombstone.
[[nodiscard]] CoordinatorRecord transaction_record(const std::string& id, const TransactionMetadata* metadata,
                                                   std::int16_t cluster_version);
// An upper bound of the size of a batch that holds only this record, in any state.
[[nodiscard]] std::size_t transaction_batch_bytes(std::string_view id, const TransactionPartitions& partitions);
// Nothing if the state is not one that is stored.
[[nodiscard]] std::optional<TransactionMetadata> stored_transaction(const protocol::TransactionLogValue& value);

}  // namespace squall::broker
