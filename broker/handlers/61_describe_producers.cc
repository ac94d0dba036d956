// DescribeProducers (KIP-664): the producer state of a partition, on its leader or on a follower.
#include <set>

#include "broker/handlers/authorization.h"
#include "broker/handlers/handler.h"
#include "broker/handlers/long_response.h"
#include "broker/partition/topic_lookup.h"
#include "core/log/producers/paced_producers.h"
#include "core/protocol/messages/describe_producers.h"
#include "raft/controller/decision.h"

namespace squall::broker {
namespace describe_producers_api {
namespace {

using protocol::ErrorCode;

void describe(runtime::World& world, const PartitionLookup& partitions, const std::string& topic,
              protocol::DescribeProducersResponse::PartitionResponse& result) {
  if (auto invalid = raft::check_topic_name(topic)) {
    result.error_code = wire(ErrorCode::invalid_topic_exception);
    result.error_message = std::move(invalid);
    return;
  }
  const FoundPartition found = find_partition(partitions, TopicNaming::by_name, topic, {}, result.partition_index);
  result.error_code = wire(found.error);
  if (found.error != ErrorCode::none) return;
  const auto held = found.partition->log().shared_from_this();
  result.active_producers.reserve(held->producers().producers().size());
  log::for_each_producer(world, held->producers(), [&](ProducerId id, const log::ProducerEntry& entry) {
    result.active_producers.push_back({.producer_id = id.value(),
                                       .producer_epoch = entry.producer_epoch.value(),
                                       .last_sequence = entry.last_sequence(),
                                       .last_timestamp = entry.last_timestamp_ms,
                                       .coordinator_epoch = entry.coordinator_epoch,
                                       .current_txn_start_offset = entry.current_txn_first_offset.value()});
  });
}

Disposition handle(RequestContext& context, const PartitionLookup& partitions) {
  protocol::DescribeProducersRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  protocol::DescribeProducersResponse response;
  std::set<std::pair<std::string_view, std::int32_t>> seen;  // a repeated partition must not multiply the response
  std::size_t entries = 0;
  runtime::Pacer pacer{context.world};
  for (const auto& topic : request.topics) {
    auto& results = response.topics.emplace_back();
    results.name = topic.name;
    const bool permitted = may_access(context, topic.name);
    for (const std::int32_t index : topic.partition_indexes) {
      if (!seen.emplace(topic.name, index).second) continue;
      auto& result = results.partitions.emplace_back();
      result.partition_index = index;
      result.error_code = wire(ErrorCode::topic_authorization_failed);
      if (permitted) describe(context.world, partitions, topic.name, result);
      entries += result.active_producers.size();
      pacer.step(result.active_producers.size());
      context.metrics.error(result.error_code);
    }
  }
  return answer_long(context, entries, response);
}

}  // namespace
}  // namespace describe_producers_api

ApiHandler describe_producers_handler(const PartitionLookup& partitions) {
  return {.key = 61,
          .min = 0,
          .max = 0,
          .advertised_min = 0,
          .access = Access::per_resource(AclOperation::read, AclResource::topic),
          .handle = bind_handler(&describe_producers_api::handle, partitions)};
}

}  // namespace squall::broker
