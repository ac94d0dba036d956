// Asks the transaction coordinator before a transaction's first write to a partition (KIP-890). A write outside a transaction
// would never get a marker, and would hold back the last stable offset for ever.
//
// A request is sent at once, by its caller, while a connection to the coordinator is free. Otherwise it is queued, and the next
// caller that gets a connection sends the whole queue as one AddPartitionsToTxn request.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/control/broker_channel.h"
#include "broker/partition/partition.h"
#include "core/protocol/messages/add_partitions_to_txn.h"

namespace squall::broker {

// What the version of a client's request implies.
enum class TransactionProtocol : std::uint8_t {
  original,   // the client adds partitions itself, and the leader verifies that it did
  abortable,  // the same, and the client knows TRANSACTION_ABORTABLE
  version_2,  // the leader adds the partition
};

// The first write of a transaction to one partition.
struct WriteToVerify {
  PartitionRef partition;  // online, and led by this broker
  std::int32_t first_sequence = 0;

  // ---- results ----
  protocol::ErrorCode error = protocol::ErrorCode::none;
  log::TransactionRules rules{};  // for the append
};

struct ProducerToVerify {
  std::string_view transactional_id;
  ProducerId id = no_producer;
  ProducerEpoch epoch{-1};
  TransactionProtocol protocol = TransactionProtocol::original;
};

class TransactionVerifier {
 public:
  using Transaction = protocol::AddPartitionsToTxnRequest::AddPartitionsToTxnTransaction;
  using Result = protocol::AddPartitionsToTxnResponse::AddPartitionsToTxnResult;
  // Calls the coordinator on this broker with a version of AddPartitionsToTxn. May wait.
  using LocalCoordinator =
      std::function<protocol::AddPartitionsToTxnResponse(const protocol::AddPartitionsToTxnRequest&, std::int16_t version)>;

  // The references must outlive the verifier.
  TransactionVerifier(runtime::World& world, const BrokerConfig& config, const AppliedMetadata& applied,
                      const MetadataSource& published, LocalCoordinator local);

  // Sets the results of `writes`. Waits only if the coordinator must be asked, and calls `before_waiting` first.
  //
  // Errors: INVALID_PRODUCER_EPOCH, INVALID_PRODUCER_ID_MAPPING, INVALID_TXN_STATE or TRANSACTION_ABORTABLE if the write is not
  // allowed. CONCURRENT_TRANSACTIONS or COORDINATOR_LOAD_IN_PROGRESS if there is no decision yet; the latter stands for any
  // failure to reach the coordinator.
  void verify(const ProducerToVerify& producer, std::span<WriteToVerify> writes, const std::function<void()>& before_waiting);

  // The applied metadata has changed. Requests to a broker that is no longer the coordinator fail at once. Never waits.
  void follow();
  // Fails the requests in flight to other brokers, and all later ones. Never waits.
  void stop() { channel_.stop(); }

 private:
  struct Call {
    Transaction transaction;
    std::optional<Result> result;  // empty after a failure
    bool is_sent = false;
    bool is_done = false;
  };
  using Calls = std::vector<std::shared_ptr<Call>>;
  struct Destination {
    explicit Destination(runtime::World& world) : changed{world} {}
    Calls queued;
    Calls sent;
    std::size_t requests_in_flight = 0;
    runtime::WaitQueue changed;
  };
  class InFlight;

  [[nodiscard]] NodeId coordinator_of(std::string_view transactional_id) const;
  [[nodiscard]] std::optional<Result> ask_until_decided(const Transaction& transaction);
  [[nodiscard]] std::optional<Result> ask(const Transaction& transaction);
  void send_queued(NodeId coordinator, Destination& destination);

  runtime::World& world_;
  const BrokerConfig& config_;
  const AppliedMetadata& applied_;
  LocalCoordinator local_;
  BrokerChannel channel_;
  bool is_enabled_;  // transaction.partition.verification.enable
  std::map<NodeId, Destination> destinations_;
  runtime::Counter& verifications_;
  runtime::Counter& failures_;
  runtime::Counter& wait_us_;
};

}  // namespace squall::broker
