// Charges the partitions that a request creates or deletes to its client's controller_mutation_rate (KIP-599).
//
// Topics are admitted in order while the client is not in debt. Request versions that cannot carry THROTTLING_QUOTA_EXCEEDED
// are always admitted, and only delayed afterwards.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "broker/network/request_context.h"
#include "core/protocol/messages/create_partitions.h"
#include "core/protocol/messages/create_topics.h"
#include "core/protocol/messages/delete_topics.h"
#include "raft/metadata/metadata_image.h"

namespace squall::broker {

[[nodiscard]] constexpr bool mutates_partitions(std::int16_t api_key) {
  return api_key == protocol::CreateTopicsRequest::api_key || api_key == protocol::DeleteTopicsRequest::api_key ||
         api_key == protocol::CreatePartitionsRequest::api_key;
}

class MutationCharges {
 public:
  // `context.quotas` must not be null.
  MutationCharges(RequestContext& context, std::int32_t default_partitions)
      : context_{context}, default_partitions_{default_partitions} {}

  // Moves the topics that are over the quota from `request` to `throttled`.
  void admit(const raft::MetadataImage& image, protocol::CreateTopicsRequest& request,
             protocol::CreateTopicsRequest& throttled);
  void admit(const raft::MetadataImage& image, protocol::DeleteTopicsRequest& request,
             protocol::DeleteTopicsRequest& throttled);
  void admit(const raft::MetadataImage& image, protocol::CreatePartitionsRequest& request,
             protocol::CreatePartitionsRequest& throttled);

  // Refunds the topics that the controller rejected, and sets the throttle time.
  void settle(const protocol::CreateTopicsResponse& response);
  void settle(const protocol::DeleteTopicsResponse& response);
  void settle(const protocol::CreatePartitionsResponse& response);

 private:
  bool charge(const std::string& topic, std::int64_t partitions);
  void refund(const std::string& topic);
  void finish();

  RequestContext& context_;
  std::int32_t default_partitions_;
  bool strict_ = false;
  std::map<std::string, std::int64_t> charged_;
};

}  // namespace squall::broker
