// The verification of the transactional batches of one Produce request, before any of them is appended (KIP-890).
#pragma once

#include <expected>
#include <span>
#include <string_view>
#include <vector>

#include "broker/network/request_context.h"
#include "broker/participant/transaction_verifier.h"
#include "broker/partition/topic_lookup.h"

namespace squall::broker {

class ProduceVerification {
 public:
  using PartitionData = protocol::ProduceRequest::PartitionProduceData;
  struct Rejection {
    protocol::ErrorCode code = protocol::ErrorCode::none;
    std::string_view message;
  };

  // May wait. Call it only for a request with a transactional id. It skips batches that are invalid or not for this broker,
  // and topics with an error in `denials` (see produce_denials).
  void run(RequestContext& context, const PartitionLookup& partitions, TopicNaming naming, TransactionVerifier& verifier,
           const protocol::ProduceRequest& request, std::span<const protocol::ErrorCode> denials);
  // How to append a transactional batch of the request to `partition`, or why not. Call it in the order of the request.
  [[nodiscard]] std::expected<log::TransactionRules, Rejection> result(const PartitionData& data, const Partition& partition);

 private:
  std::vector<const PartitionData*> batches_;  // parallel to `writes_`
  std::vector<WriteToVerify> writes_;
  std::size_t next_ = 0;
  TransactionProtocol protocol_ = TransactionProtocol::original;
  // Applies to all batches.
  Rejection rejection_{protocol::ErrorCode::transactional_id_authorization_failed,
                       "A transactional batch needs a transactional id."};
};

}  // namespace squall::broker
