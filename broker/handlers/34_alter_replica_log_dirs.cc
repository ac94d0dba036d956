// AlterReplicaLogDirs (KIP-113): moves a replica to another log directory, or chooses the directory of one that this broker
// does not have yet.
#include <algorithm>
#include <map>

#include "broker/handlers/handler.h"
#include "broker/partition/topic_lookup.h"
#include "broker/storage/node_storage.h"
#include "broker/storage/replica_mover.h"
#include "core/log/log_manager.h"
#include "core/protocol/messages/alter_replica_log_dirs.h"

namespace squall::broker {
namespace alter_replica_log_dirs_api {
namespace {

using protocol::ErrorCode;

ErrorCode place(const PartitionLookup& partitions, log::LogManager& logs, ReplicaMover& mover, const log::TopicPartition& name,
                const log::LogDirInfo* dir) {
  if (dir == nullptr) return ErrorCode::log_dir_not_found;
  if (!dir->online) return ErrorCode::kafka_storage_error;
  if (dir->cordoned) return ErrorCode::invalid_replica_assignment;
  partitions.local.table().closed().await({&name, 1}, end_of_time);
  const FoundPartition found = find_partition(partitions, TopicNaming::by_name, name.topic, {}, name.partition.value());
  if (found.error == ErrorCode::not_leader_or_follower) {
    // Kafka's reassignment tool repeats the request until the replica exists.
    logs.prefer_directory(name, dir->path);
    return ErrorCode::replica_not_available;
  }
  if (found.error != ErrorCode::none) return found.error;
  return mover.move(name, dir->path);
}

Disposition handle(RequestContext& context, const PartitionLookup& partitions, const NodeStorage& storage,
                   ReplicaMover& mover) {
  protocol::AlterReplicaLogDirsRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  const std::vector<log::LogDirInfo> dirs = storage.logs().dirs();
  std::map<log::TopicPartition, const log::LogDirInfo*> wanted;  // the last entry of a partition counts
  for (const auto& entry : request.dirs) {
    const auto dir = std::ranges::find(dirs, entry.path, &log::LogDirInfo::path);
    for (const auto& topic : entry.topics) {
      for (const std::int32_t index : topic.partitions) {
        wanted[{topic.name, PartitionIndex{index}}] = dir == dirs.end() ? nullptr : &*dir;
      }
    }
  }
  protocol::AlterReplicaLogDirsResponse response;
  for (const auto& [name, dir] : wanted) {
    if (response.results.empty() || response.results.back().topic_name != name.topic) {
      response.results.emplace_back().topic_name = name.topic;
    }
    const ErrorCode error = place(partitions, storage.logs(), mover, name, dir);
    response.results.back().partitions.push_back({name.partition.value(), wire(error)});
    context.metrics.error(wire(error));
  }
  return context.answer(response);
}

Disposition refuse(RequestContext& context, ErrorCode code) {
  protocol::AlterReplicaLogDirsRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  protocol::AlterReplicaLogDirsResponse response;
  for (const auto& entry : request.dirs) {
    for (const auto& topic : entry.topics) {
      auto& result = response.results.emplace_back();
      result.topic_name = topic.name;
      for (const std::int32_t index : topic.partitions) result.partitions.push_back({index, wire(code)});
    }
  }
  context.metrics.error(wire(code));
  return context.answer(response);
}

}  // namespace
}  // namespace alter_replica_log_dirs_api

ApiHandler alter_replica_log_dirs_handler(const PartitionLookup& partitions, const NodeStorage& storage, ReplicaMover& mover) {
  return {.key = 34,
          .min = 1,
          .max = 2,
          .advertised_min = 1,
          .access = Access::on_cluster(AclOperation::alter),
          .handle = bind_handler(&alter_replica_log_dirs_api::handle, partitions, storage, mover),
          .refuse = &alter_replica_log_dirs_api::refuse};
}

}  // namespace squall::broker
