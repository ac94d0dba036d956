// DescribeLogDirs: what lies in each log directory.
#include <algorithm>

#include "broker/handlers/authorization.h"
#include "broker/handlers/handler.h"
#include "broker/storage/node_storage.h"
#include "broker/storage/replica_mover.h"
#include "core/log/log_manager.h"
#include "core/protocol/messages/describe_log_dirs.h"
#include "raft/metadata/metadata_topic.h"

namespace squall::broker {
namespace describe_log_dirs_api {
namespace {

using protocol::ErrorCode;
using Result = protocol::DescribeLogDirsResponse::DescribeLogDirsResult;

bool is_wanted(const protocol::DescribeLogDirsRequest& request, const log::TopicPartition& name) {
  if (!request.topics) return true;
  return std::ranges::any_of(*request.topics, [&](const auto& topic) {
    return topic.topic == name.topic && std::ranges::find(topic.partitions, name.partition.value()) != topic.partitions.end();
  });
}

void describe(const protocol::DescribeLogDirsRequest& request, const log::LogDirInfo& dir, Result& result) {
  for (const auto& log : dir.logs) {
    const log::TopicPartition& name = log->partition();
    if (name.topic == raft::metadata_topic_name || !is_wanted(request, name)) continue;
    if (result.topics.empty() || result.topics.back().name != name.topic) result.topics.emplace_back().name = name.topic;
    auto& partition = result.topics.back().partitions.emplace_back();
    partition.partition_index = name.partition.value();
    partition.partition_size = static_cast<std::int64_t>(log->size_bytes());
    partition.offset_lag = std::max<std::int64_t>(log->high_watermark() - log->log_end_offset(), 0);
  }
}

void describe_futures(const protocol::DescribeLogDirsRequest& request, const ReplicaMover& mover, Result& result) {
  for (const auto& [name, move] : mover.moves()) {
    if (move->target() != result.log_dir || move->has_switched() || !is_wanted(request, name)) continue;
    auto topic = std::ranges::find_if(result.topics, [&](const auto& one) { return one.name == name.topic; });
    if (topic == result.topics.end()) topic = result.topics.emplace(topic);
    topic->name = name.topic;
    auto& partition = topic->partitions.emplace_back();
    partition.partition_index = name.partition.value();
    partition.partition_size = static_cast<std::int64_t>(move->copied_bytes());
    partition.offset_lag = move->offset_lag();
    partition.is_future_key = true;
  }
}

Disposition handle(RequestContext& context, const NodeStorage& storage, const ReplicaMover& mover) {
  protocol::DescribeLogDirsRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  std::vector<log::TopicPartition> unopened = storage.logs().unopened_logs();  // their sizes are not known yet
  std::erase_if(unopened, [&](const log::TopicPartition& name) { return !is_wanted(request, name); });
  storage.logs().open_logs(unopened);
  protocol::DescribeLogDirsResponse response;
  for (const log::LogDirInfo& dir : storage.logs().dirs()) {
    Result& result = response.results.emplace_back();
    result.log_dir = dir.path;
    result.total_bytes = -1;
    result.usable_bytes = -1;
    if (!dir.online) {
      result.error_code = wire(ErrorCode::kafka_storage_error);
      continue;
    }
    result.is_cordoned = dir.cordoned;
    describe(request, dir, result);
    describe_futures(request, mover, result);
  }
  // Afterwards, because it may wait: a replica that moves meanwhile would be listed twice, or not at all.
  for (Result& result : response.results) {
    if (result.error_code != 0) continue;
    if (const auto space = context.world.space(result.log_dir)) {
      result.total_bytes = static_cast<std::int64_t>(space->total_bytes);
      result.usable_bytes = static_cast<std::int64_t>(space->usable_bytes);
    }
  }
  return context.answer(response);
}

}  // namespace
}  // namespace describe_log_dirs_api

ApiHandler describe_log_dirs_handler(const NodeStorage& storage, const ReplicaMover& mover) {
  return {.key = 35,
          .min = 1,
          .max = 5,
          .advertised_min = 1,
          .access = Access::on_cluster(AclOperation::describe),
          .handle = bind_handler(&describe_log_dirs_api::handle, storage, mover),
          .refuse = &refuse_request<protocol::DescribeLogDirsRequest>};
}

}  // namespace squall::broker
