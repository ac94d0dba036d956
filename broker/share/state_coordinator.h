// The share coordinator: a shard for each partition of `__share_group_state` that this broker leads.
#pragma once

#include <memory>

#include "broker/control/internal_topic.h"
#include "broker/coordinator/shard_set.h"
#include "broker/share/share_node.h"
#include "core/protocol/compression.h"

namespace squall::broker::share {

class StateShard;

// Calls `visit(topic_id, partition)` for each partition of a request or result list of the five state APIs.
template <class Topics, class Visit>
void for_each_state_partition(Topics& topics, const Visit& visit) {
  for (auto& topic : topics) {
    for (auto& partition : topic.partitions) visit(topic.topic_id, partition);
  }
}

// The response that has `error` for each partition of the request, in the same order.
template <class Request>
[[nodiscard]] typename Request::Response state_response_to(const Request& request, protocol::ErrorCode error) {
  typename Request::Response response;
  for (const auto& topic : request.topics) {
    auto& results = response.results.emplace_back();
    results.topic_id = topic.topic_id;
    for (const auto& partition : topic.partitions) {
      auto& result = results.partitions.emplace_back();
      result.partition = partition.partition;
      result.error_code = to_wire(error);
    }
  }
  return response;
}

class StateCoordinator {
 public:
  explicit StateCoordinator(ShareNode& node);
  ~StateCoordinator();
  StateCoordinator(const StateCoordinator&) = delete;
  StateCoordinator(StateCoordinator&&) = delete;
  StateCoordinator& operator=(const StateCoordinator&) = delete;
  StateCoordinator& operator=(StateCoordinator&&) = delete;

  // Starts and stops shards with the leaderships. Never waits.
  void follow(const MetadataImage& image, const PartitionTable& partitions);
  // May wait. Pending requests get NOT_COORDINATOR.
  void stop();
  // As InternalTopic::partitions.
  [[nodiscard]] std::expected<std::int32_t, std::string> partitions() { return topic_.partitions(); }

  // May wait, until the results are committed. `Request` is one of the five state APIs.
  template <class Request>
  [[nodiscard]] typename Request::Response serve(const Request& request);

 private:
  void maintain();

  ShareNode& node_;
  protocol::Compressor compressor_;
  InternalTopic topic_;
  ShardSet<StateShard> shards_;
  bool is_maintained_ = false;
};

}  // namespace squall::broker::share
