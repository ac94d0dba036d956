// The transactional producer (KIP-98), with the states and error classes of Kafka's Java client.
//
// Under the old protocol the producer adds partitions and groups to a transaction itself. It keeps its epoch between
// transactions, and bumps it with InitProducerId after a failed batch (KIP-360). Under transaction.version 2 (KIP-890) the
// brokers add them, and every EndTxn bumps the epoch.
//
// After an error, `state()` says what the application must do:
//   abortable               call `abort`, then continue
//   committing, aborting    the call timed out and its outcome is unknown: repeat it, or replace the producer
//   fatal                   replace the producer; the successor's `init` completes or aborts the open transaction
//
// One fiber calls it at a time. Unlike in Java, `send` waits for AddPartitionsToTxn.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>

#include "core/client/coordinator_link.h"
#include "core/client/group_channel.h"
#include "core/client/producer.h"
#include "core/protocol/record_batch.h"

namespace squall::client {

struct TransactionOptions {
  std::string transactional_id;
  Duration timeout = std::chrono::seconds{60};  // transaction.timeout.ms
  bool old_protocol = false;                    // behave like a client from before Kafka 4.0
  AttemptListener on_failed_attempt = nullptr;  // of requests to the coordinators
};

// The consumer whose offsets a transaction commits. The group coordinator rejects a stale membership (KIP-447).
struct GroupMetadata {
  std::string group;
  Membership membership{};
  std::optional<std::string> instance_id{};
};

class TransactionalProducer {
 public:
  enum class State : std::uint8_t { uninitialized, ready, in_transaction, committing, aborting, abortable, fatal };

  // Idempotence and acks=all are implied. The destructor leaves an open transaction open, as a crash does.
  TransactionalProducer(runtime::World& world, ClusterOptions cluster, ProducerOptions producer, TransactionOptions options);

  // Fences earlier producers with this transactional id, and ends their transaction. May be repeated after `timed_out`.
  [[nodiscard]] Result<void> init(Instant deadline);
  // Gets the next epoch, between two transactions.
  [[nodiscard]] Result<void> bump_epoch(Instant deadline);
  [[nodiscard]] Result<void> begin();
  // Optional: adds several partitions with one request under the old protocol.
  [[nodiscard]] Result<void> add_partitions(std::span<const TopicPartition> partitions, Instant deadline);
  // As `Producer::send`, but `record.partition` is required. A record that fails makes the transaction abortable.
  [[nodiscard]] Result<void> send(const ProducerRecord& record, DeliveryListener* listener = nullptr, std::uint64_t tag = 0);
  // Waits for all records of the transaction, and returns the first error.
  [[nodiscard]] Result<void> flush(Instant deadline);
  [[nodiscard]] Result<void> send_offsets(const GroupMetadata& group, std::span<const GroupOffset> offsets, Instant deadline);
  [[nodiscard]] Result<void> commit(Instant deadline);
  // Drops the records that were not sent yet, and waits for the others first.
  [[nodiscard]] Result<void> abort(Instant deadline);

  [[nodiscard]] Cluster& cluster() { return producer_.cluster(); }
  [[nodiscard]] const Producer& producer() const { return producer_; }
  [[nodiscard]] State state() const { return state_; }
  [[nodiscard]] ProducerId producer_id() const { return id_; }
  [[nodiscard]] ProducerEpoch producer_epoch() const { return epoch_; }
  [[nodiscard]] bool uses_version_2() const { return version_2_; }

 private:
  [[nodiscard]] Result<void> require(bool is_valid_state) const;
  [[nodiscard]] Result<void> require_open();
  [[nodiscard]] std::unexpected<Error> fail(State state, const Error& error);
  [[nodiscard]] std::unexpected<Error> fail_request(const Error& error);
  [[nodiscard]] Result<void> init_producer_id(Instant deadline);
  [[nodiscard]] Result<void> end(bool commits, Instant deadline);
  [[nodiscard]] bool may_use_version_2() const;

  runtime::World* world_;
  TransactionOptions options_;
  Duration block_max_;
  Producer producer_;
  CoordinatorLink coordinator_;
  std::optional<CoordinatorLink> group_coordinator_;
  State state_ = State::uninitialized;
  Error error_;  // in the states `abortable` and `fatal`
  ProducerId id_ = no_producer;
  ProducerEpoch epoch_ = protocol::no_producer_epoch;
  bool version_2_ = false;
  bool started_ = false;               // the transaction has a record or an offset
  bool known_to_coordinator_ = false;  // under the old protocol: it has added a partition or a group
  bool needs_bump_ = false;            // a request of this epoch may be in flight, or a sequence is unknown
  std::set<TopicPartition> partitions_;
};

}  // namespace squall::client
