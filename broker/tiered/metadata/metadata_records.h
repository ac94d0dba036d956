// The record values of __remote_log_metadata, in Kafka's format (docs/reference/formats/remote-segment.md). Pure.
#pragma once

#include <cstdint>
#include <expected>
#include <string_view>
#include <variant>

#include "broker/partition/record_deletion.h"
#include "broker/tiered/metadata/remote_partition.h"
#include "core/base/bytes.h"

namespace squall::broker {

struct RemoteSegmentUpdate {
  Uuid segment;
  RemoteSegmentState state = RemoteSegmentState::copy_finished;
  bool is_abort = false;  // with delete_started: it has no effect on a finished copy
  // The end of the writer's metadata image, if the record has to do with RemotePartition::fence. An abort raises the fence to
  // it. Any other update has no effect if it is below the fence.
  Offset metadata_offset = no_offset;
  bool operator==(const RemoteSegmentUpdate&) const = default;
};

// The cause for deleting the segments below an offset. With `tiering_disabled`, it has no effect below the fence.
struct RemoteLogStart {
  RecordDeletion deletion;
  Offset metadata_offset{0};  // the end of the writer's metadata image, which had the topic
  bool operator==(const RemoteLogStart&) const = default;
};

struct RemoteCopyHealth {
  Uuid segment;
  bool is_damaged = false;
  bool operator==(const RemoteCopyHealth&) const = default;
};

// The values are Kafka's.
enum class RemotePartitionDeletion : std::uint8_t { marked = 0, started = 1, finished = 2 };

struct RemoteMetadataRecord {
  RemotePartitionId partition;
  NodeId broker = no_node;
  std::int64_t time_ms = 0;
  std::variant<RemoteSegment, RemoteSegmentUpdate, RemotePartitionDeletion, RemoteLogStart, RemoteCopyHealth> change;
  bool operator==(const RemoteMetadataRecord&) const = default;
};

[[nodiscard]] ByteBuffer encode_remote_record(const RemoteMetadataRecord& record);
// Or what is wrong with the bytes.
[[nodiscard]] std::expected<RemoteMetadataRecord, std::string_view> decode_remote_record(ByteView value);
void replay_remote_record(const RemoteMetadataRecord& record, RemotePartition& partition);

// The partition of __remote_log_metadata that holds the records of `id`, by Kafka's RemoteLogMetadataTopicPartitioner.
[[nodiscard]] std::int32_t metadata_partition_of(const RemotePartitionId& id, std::int32_t partitions);

}  // namespace squall::broker
