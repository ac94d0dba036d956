// What the uploader and the cleaner of remote segments share. All references outlive both.
#pragma once

#include <fmt/format.h>

#include <map>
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
  // By topic name: the end of an image since which this broker has seen the topic's settings unchanged, with remote storage.
  std::map<std::string, Offset> tiered_since{};
  Offset applied_end{0};  // of the last image that the partitions have applied; it is published afterwards

  // The online replica on this broker, or null.
  [[nodiscard]] PartitionRef replica(const RemotePartitionId& id) const {
    const PartitionRef& partition = partitions.table().find(id.topic_id, id.partition);
    return partition != nullptr && partition->online() ? partition : nullptr;
  }

  // The first local offset that the records do not prove to have a copy.
  [[nodiscard]] Offset recorded_end(const log::Log& log) const {
    const RemotePartition* const remote = metadata.find(remote_id_of(log));
    const Offset start = log.local_log_start_offset();
    return remote == nullptr ? start : remote->copied_end(start, lineage_of(log));
  }

  // Disabling remote storage deletes copies of local segments, and those records may arrive after it is enabled again. They
  // have no effect once the fence has reached an image from after the disabling. A restart, a snapshot or a merged delta can
  // hide a disabling, so each of them needs a new fence too.
  [[nodiscard]] bool is_fenced(const log::Log& log) {
    const std::string& topic = log.partition().topic;
    const MetadataImage& image = *control.image();
    if (image.end_offset >= applied_end && has_remote_storage(image.config_of(ConfigResource::topic, topic))) {
      tiered_since.try_emplace(topic, image.end_offset);
    }
    const auto since = tiered_since.find(topic);
    const RemotePartition* const remote = metadata.find(remote_id_of(log));
    return since != tiered_since.end() && remote != nullptr && remote->fence() >= since->second;
  }

  // Whether local retention waits for a barrier that raises the fence.
  [[nodiscard]] bool needs_fence(const log::Log& log) {
    return log.config().remote_storage && !is_fenced(log) && tiered_since.contains(log.partition().topic) &&
           recorded_end(log) > log.local_log_start_offset();
  }

  // Tells local retention what it may delete: on followers too, only what the records prove to be a copy of their own log.
  // Returns `recorded_end`.
  [[nodiscard]] Offset update_copied_end(log::Log& log) {
    const Offset end = recorded_end(log);
    log.set_copied_end(is_fenced(log) ? end : log.local_log_start_offset());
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
