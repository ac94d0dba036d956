// OffsetForLeaderEpoch: where an epoch ended, so that a reader can tell whether its log and this one part ways (KIP-320).
#include "broker/handlers/authorization.h"
#include "broker/handlers/handler.h"
#include "broker/partition/compaction_wire.h"
#include "broker/partition/topic_lookup.h"
#include "core/protocol/messages/offset_for_leader_epoch.h"
#include "core/runtime/cost.h"

namespace squall::broker {
namespace offset_for_leader_epoch_api {
namespace {

using protocol::ErrorCode;

// Followers respond too. A client that is not a broker learns nothing, and starts no pass.
Disposition respond_with_compaction(RequestContext& context, const PartitionLookup& partitions,
                                    std::span<const CompactionQuery> queries) {
  const bool is_broker = may_on_cluster(context, AclOperation::cluster_action);
  context.world.charge(runtime::Cost::partition, queries.size());
  CompactionReports reports(queries.size());
  for (std::size_t i = 0; is_broker && i < queries.size(); ++i) {
    const auto& [key, requested_end] = queries[i];
    const FoundPartition found = find_partition(partitions, TopicNaming::by_id, {}, key.topic_id, key.partition.value());
    if (found.error != ErrorCode::none) continue;
    if (const auto status = log::report_compaction(found.partition->log(), requested_end)) reports[i] = *status;
  }
  write_compaction_reports(context.response, reports);
  return Disposition::respond;
}

Disposition handle(RequestContext& context, const PartitionLookup& partitions) {
  if (context.version == compaction_query_version) {
    if (const auto queries = read_compaction_queries(context.body.rest()))
      return respond_with_compaction(context, partitions, *queries);
  }
  protocol::OffsetForLeaderEpochRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  protocol::OffsetForLeaderEpochResponse response;
  const bool is_broker = may_on_cluster(context, AclOperation::cluster_action, Audit::none);
  for (const auto& topic : request.topics) {
    const bool permitted = is_broker || may_access(context, topic.topic);
    auto& answers = response.topics.emplace_back();
    answers.topic = topic.topic;
    context.world.charge(runtime::Cost::partition, topic.partitions.size());
    for (const auto& partition : topic.partitions) {
      auto& answer = answers.partitions.emplace_back();
      answer.partition = partition.partition;
      const FoundPartition found = find_partition(partitions, TopicNaming::by_name, topic.topic, {}, partition.partition);
      ErrorCode error = permitted ? found.error : ErrorCode::topic_authorization_failed;
      if (error == ErrorCode::none) error = check_leads(*found.partition, partition.current_leader_epoch);
      if (error == ErrorCode::none) {
        // Not cut to the high watermark: that of a new leader may be below what consumers have read, and is not lost.
        const log::EpochEnd end = found.partition->end_offset_for_epoch(LeaderEpoch{partition.leader_epoch});
        answer.leader_epoch = end.epoch.value();
        answer.end_offset = end.end_offset.value();
      }
      answer.error_code = wire(error);
      context.metrics.error(answer.error_code);
    }
  }
  return context.answer(response);
}

}  // namespace
}  // namespace offset_for_leader_epoch_api

ApiHandler offset_for_leader_epoch_handler(const PartitionLookup& partitions) {
  return {.key = 23,
          .min = 2,
          .max = 4,
          .advertised_min = 2,
          .access = Access::per_resource(AclOperation::describe, AclResource::topic),
          .handle = bind_handler(&offset_for_leader_epoch_api::handle, partitions)};
}

}  // namespace squall::broker
