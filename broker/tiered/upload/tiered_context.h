// What the uploader and the cleaner of remote segments share. All references outlive both.
#pragma once

#include <fmt/format.h>

#include <map>
#include <set>
#include <string>

#include "broker/config/tiered_settings.h"
#include "broker/partition/local_partitions.h"
#include "broker/tiered/metadata/metadata_topic.h"
#include "broker/tiered/store/object_store.h"

namespace squall::broker {

struct TieredContext {
  runtime::World& world;
  const BrokerConfig& config;
  const TieredSettings& settings;
  const std::string& cluster_id;
  ControlPlane& control;
  const LocalPartitions& partitions;
  ObjectStore& store;
  RemoteMetadataTopic& metadata;
  RemoteFailureLog& failures;
  // The segments that this broker is uploading. Any other unfinished copy of a partition that it leads is abandoned.
  std::map<RemotePartitionId, Uuid> uploads{};
  // Disabling deletes copies of local segments. If the topic is enabled again, a replica relies on none of them until it has
  // caught up with the records.
  std::set<RemotePartitionId> doubtful_copies{};

  // The online replica on this broker, or null.
  [[nodiscard]] PartitionRef replica(const RemotePartitionId& id) const {
    const PartitionRef& partition = partitions.table().find(id.topic_id, id.partition);
    return partition != nullptr && partition->online() ? partition : nullptr;
  }

  // Tells local retention what it may delete: on followers too, only what the records prove to be a copy of their own log.
  // Returns the first offset without such a copy.
  [[nodiscard]] Offset update_copied_end(log::Log& log) const {
    const RemotePartitionId id = remote_id_of(log);
    const RemotePartition* const remote = metadata.find(id);
    const Offset start = log.local_log_start_offset();
    const Offset end = remote == nullptr ? start : remote->copied_end(start, lineage_of(log));
    log.set_copied_end(doubtful_copies.contains(id) ? start : end);
    return end;
  }
};

// One leadership of a partition. A leader never truncates, so what it has read of its log is consistent while this is current.
struct Leadership {
  PartitionRef partition;
  LeaderEpoch epoch = no_epoch;

  [[nodiscard]] bool is_current() const { return partition->online() && partition->leads_in(epoch); }
  [[nodiscard]] log::Log& log() const { return partition->log(); }
};

[[nodiscard]] inline std::string partition_name(const RemotePartitionId& id) {
  return fmt::format("{}-{}", id.topic, id.partition);
}

inline void emit_segment_event(runtime::World& world, runtime::EventName name, const RemotePartitionId& id,
                               const RemoteSegment& segment) {
  const std::string partition = partition_name(id);
  const std::string segment_id = segment.id.to_string();
  world.emit(name, {{"partition", partition},
                    {"segment", segment_id},
                    {"from", segment.start_offset.value()},
                    {"to", segment.end_offset.value()}});
}

}  // namespace squall::broker
