#include "broker/tiered/metadata/metadata_records.h"

#include <algorithm>
#include <array>

#include "core/base/overloaded.h"
#include "core/base/reached.h"
#include "core/client/partitioner.h"
#include "core/protocol/reader.h"
#include "core/protocol/writer.h"

namespace squall::broker {
namespace {

constexpr std::uint32_t remote_frame_version = 1;
constexpr std::uint32_t remote_segment_record = 0;
constexpr std::uint32_t remote_update_record = 1;
constexpr std::uint32_t remote_deletion_record = 2;

// Squall's additions are in the field that Kafka reserves for the storage plug-in.
constexpr std::uint32_t custom_metadata_magic = 0x53'51'4C'31;  // "SQL1"
constexpr std::string_view abort_custom_metadata = "SQL1abort";
constexpr std::string_view fenced_custom_metadata = "SQL1";
// Earlier releases take these for barriers.
constexpr std::string_view start_custom_metadata = "SQL1abort:start";
constexpr std::string_view health_custom_metadata = "SQL1abort:health";

void write_remote_uuid(protocol::Writer& writer, Uuid id) {
  writer.integer(id.most_significant);
  writer.integer(id.least_significant);
}

void write_remote_head(protocol::Writer& writer, std::uint32_t type, const RemotePartitionId& partition) {
  for (const std::uint32_t number : {remote_frame_version, type, 0U}) writer.unsigned_varint(number);
  writer.string(std::string_view{partition.topic}, true, "Name");
  write_remote_uuid(writer, partition.topic_id);
  writer.integer(partition.partition);
  writer.unsigned_varint(0);
}

void write_remote_segment(protocol::Writer& writer, const RemoteMetadataRecord& record, const RemoteSegment& segment) {
  write_remote_head(writer, remote_segment_record, record.partition);
  write_remote_uuid(writer, segment.id);
  writer.unsigned_varint(0);
  writer.integer(segment.start_offset.value());
  writer.integer(segment.end_offset.value() - 1);
  writer.integer(record.broker.value());
  writer.integer(segment.max_timestamp_ms);
  writer.integer(record.time_ms);
  writer.count(segment.epochs.size(), true, "SegmentLeaderEpochs");
  for (const log::EpochStart& entry : segment.epochs) {
    writer.integer(entry.epoch.value());
    writer.integer(entry.start.value());
    writer.unsigned_varint(0);
  }
  writer.integer(static_cast<std::int32_t>(segment.size_bytes));
  std::array<std::uint8_t, 16> custom{};
  store_be(custom.data(), custom_metadata_magic);
  store_be(custom.data() + 4, segment.leader_epoch.value());
  store_be(custom.data() + 8, segment.metadata_offset.value());
  writer.bytes(ByteView{custom}, true, "CustomMetadata");
  writer.integer(static_cast<std::int8_t>(RemoteSegmentState::copy_started));
  writer.unsigned_varint(segment.has_aborted_transactions ? 0 : 1);
  if (!segment.has_aborted_transactions) writer.raw(std::array<std::uint8_t, 3>{0, 1, 1});  // tag 0, TxnIndexEmpty, is true
}

void write_remote_update(protocol::Writer& writer, const RemoteMetadataRecord& record, const RemoteSegmentUpdate& update) {
  write_remote_head(writer, remote_update_record, record.partition);
  write_remote_uuid(writer, update.segment);
  writer.unsigned_varint(0);
  writer.integer(record.broker.value());
  writer.integer(record.time_ms);
  if (update.metadata_offset != no_offset) {
    const ByteView prefix = as_bytes(update.is_abort ? abort_custom_metadata : fenced_custom_metadata);
    ByteBuffer custom;
    custom.resize(prefix.size() + sizeof(std::int64_t));
    std::ranges::copy(prefix, custom.data());
    store_be(custom.data() + prefix.size(), update.metadata_offset.value());
    writer.bytes(ByteView{custom}, true, "CustomMetadata");
  } else if (update.is_abort) {
    writer.bytes(as_bytes(abort_custom_metadata), true, "CustomMetadata");
  } else {
    writer.unsigned_varint(0);
  }
  writer.integer(static_cast<std::int8_t>(update.state));
  writer.unsigned_varint(0);
}

template <class Fields>
void write_remote_extension(protocol::Writer& writer, const RemoteMetadataRecord& record, std::string_view name,
                            Fields fields) {
  ByteBuffer custom;
  {
    protocol::Writer inner{custom};
    inner.raw(as_bytes(name));
    fields(inner);
  }
  write_remote_head(writer, remote_update_record, record.partition);
  write_remote_uuid(writer, Uuid{});
  writer.unsigned_varint(0);
  writer.integer(record.broker.value());
  writer.integer(record.time_ms);
  writer.bytes(ByteView{custom}, true, "CustomMetadata");
  writer.integer(static_cast<std::int8_t>(RemoteSegmentState::delete_started));
  writer.unsigned_varint(0);
}

void write_remote_start(protocol::Writer& writer, const RemoteMetadataRecord& record, const RemoteLogStart& start) {
  write_remote_extension(writer, record, start_custom_metadata, [&](protocol::Writer& fields) {
    fields.integer(start.deletion.end.value());
    fields.integer(start.deletion.epoch.value());
    fields.integer(static_cast<std::uint8_t>(start.deletion.cause));
    fields.integer(start.metadata_offset.value());
  });
}

void write_remote_health(protocol::Writer& writer, const RemoteMetadataRecord& record, const RemoteCopyHealth& health) {
  write_remote_extension(writer, record, health_custom_metadata, [&](protocol::Writer& fields) {
    write_remote_uuid(fields, health.segment);
    fields.integer(static_cast<std::uint8_t>(health.is_damaged));
  });
}

void write_remote_deletion(protocol::Writer& writer, const RemoteMetadataRecord& record, RemotePartitionDeletion state) {
  write_remote_head(writer, remote_deletion_record, record.partition);
  writer.integer(record.broker.value());
  writer.integer(record.time_ms);
  writer.integer(static_cast<std::int8_t>(state));
  writer.unsigned_varint(0);
}

ByteBuffer read_custom_metadata(protocol::Reader& reader) {
  std::optional<ByteBuffer> custom;
  reader.bytes(custom, true, true);
  return std::move(custom).value_or(ByteBuffer{});
}

bool read_transaction_index_empty(protocol::Reader& reader) {
  bool is_empty = false;
  for (std::uint32_t left = reader.unsigned_varint(); left > 0 && !reader.failed(); --left) {
    const std::uint32_t tag = reader.unsigned_varint();
    const ByteView value = reader.take(reader.unsigned_varint());
    if (tag == 0 && value.size() == 1) is_empty = value[0] != 0;
  }
  return is_empty;
}

// The readers return what is wrong, or an empty text.
std::string_view read_remote_segment(protocol::Reader& reader, RemoteMetadataRecord& record) {
  constexpr std::size_t epoch_entry_bytes = 13;
  auto& segment = record.change.emplace<RemoteSegment>();
  reader.value(segment.id);
  reader.skip_tagged_fields();
  segment.start_offset = Offset{reader.integer<std::int64_t>()};
  const auto last_offset = reader.integer<std::int64_t>();
  segment.broker = record.broker = NodeId{reader.integer<std::int32_t>()};
  reader.value(segment.max_timestamp_ms);
  segment.created_ms = record.time_ms = reader.integer<std::int64_t>();
  segment.epochs.resize(reader.count(true, false, epoch_entry_bytes, sizeof(log::EpochStart)).value_or(0));
  for (log::EpochStart& entry : segment.epochs) {
    entry.epoch = LeaderEpoch{reader.integer<std::int32_t>()};
    entry.start = Offset{reader.integer<std::int64_t>()};
    reader.skip_tagged_fields();
  }
  const auto size = reader.integer<std::int32_t>();
  const ByteBuffer custom = read_custom_metadata(reader);
  const auto state = reader.integer<std::int8_t>();
  segment.has_aborted_transactions = !read_transaction_index_empty(reader);
  if (reader.failed()) return "it is malformed";
  if (custom.size() != 16 || load_be<std::uint32_t>(custom.data()) != custom_metadata_magic) {
    return "Apache Kafka has written it, and Squall cannot read the objects of a Java storage plug-in";
  }
  segment.leader_epoch = LeaderEpoch{load_be<std::int32_t>(custom.data() + 4)};
  segment.metadata_offset = Offset{load_be<std::int64_t>(custom.data() + 8)};
  if (segment.start_offset < Offset{0} || last_offset < segment.start_offset.value() || last_offset == INT64_MAX) {
    return "its offsets are invalid";
  }
  segment.end_offset = Offset{last_offset + 1};
  if (size <= 0 || state != 0 || segment.leader_epoch <= no_epoch) return "its size, state or leader epoch is invalid";
  segment.size_bytes = static_cast<std::uint64_t>(size);
  const bool has_epochs =
      are_valid_epochs(segment.epochs, segment.end_offset) && segment.epochs.front().start >= segment.start_offset;
  return has_epochs ? "" : "its leader epochs are invalid";
}

std::string_view read_remote_start(ByteView custom, RemoteMetadataRecord& record) {
  protocol::Reader fields{custom.subspan(start_custom_metadata.size())};
  auto& start = record.change.emplace<RemoteLogStart>();
  start.deletion.end = Offset{fields.integer<std::int64_t>()};
  start.deletion.epoch = LeaderEpoch{fields.integer<std::int32_t>()};
  start.deletion.cause = static_cast<DeletionCause>(fields.integer<std::uint8_t>());
  start.metadata_offset = Offset{fields.integer<std::int64_t>()};
  const DeletionCause cause = start.deletion.cause;
  if (cause < DeletionCause::retention || cause > DeletionCause::tiering_disabled) return "its cause of deletion is unknown";
  return fields.failed() ? "it is malformed" : "";
}

std::string_view read_remote_health(ByteView custom, RemoteMetadataRecord& record) {
  protocol::Reader fields{custom.subspan(health_custom_metadata.size())};
  auto& health = record.change.emplace<RemoteCopyHealth>();
  fields.value(health.segment);
  health.is_damaged = fields.integer<std::uint8_t>() != 0;
  return fields.failed() ? "it is malformed" : "";
}

std::string_view read_remote_update(protocol::Reader& reader, RemoteMetadataRecord& record) {
  auto& update = record.change.emplace<RemoteSegmentUpdate>();
  reader.value(update.segment);
  reader.skip_tagged_fields();
  record.broker = NodeId{reader.integer<std::int32_t>()};
  reader.value(record.time_ms);
  const ByteBuffer custom = read_custom_metadata(reader);
  update.is_abort = as_text(custom).starts_with(abort_custom_metadata);
  const std::string_view prefix = update.is_abort ? abort_custom_metadata : fenced_custom_metadata;
  if (as_text(custom).starts_with(prefix) && custom.size() == prefix.size() + sizeof(std::int64_t)) {
    update.metadata_offset = Offset{load_be<std::int64_t>(custom.data() + prefix.size())};
  }
  update.state = static_cast<RemoteSegmentState>(reader.integer<std::uint8_t>());
  reader.skip_tagged_fields();
  if (as_text(custom).starts_with(start_custom_metadata)) return read_remote_start(custom, record);
  if (as_text(custom).starts_with(health_custom_metadata)) return read_remote_health(custom, record);
  return update.state > RemoteSegmentState::delete_finished ? "its state is unknown" : "";
}

std::string_view read_remote_deletion(protocol::Reader& reader, RemoteMetadataRecord& record) {
  record.broker = NodeId{reader.integer<std::int32_t>()};
  reader.value(record.time_ms);
  const auto state = static_cast<RemotePartitionDeletion>(reader.integer<std::uint8_t>());
  record.change = state;
  reader.skip_tagged_fields();
  return state > RemotePartitionDeletion::finished ? "its state is unknown" : "";
}

}  // namespace

ByteBuffer encode_remote_record(const RemoteMetadataRecord& record) {
  ByteBuffer bytes;
  {
    protocol::Writer writer{bytes};
    std::visit(Overloaded{[&](const RemoteSegment& segment) { write_remote_segment(writer, record, segment); },
                          [&](const RemoteSegmentUpdate& update) { write_remote_update(writer, record, update); },
                          [&](const RemoteLogStart& start) { write_remote_start(writer, record, start); },
                          [&](const RemoteCopyHealth& health) { write_remote_health(writer, record, health); },
                          [&](RemotePartitionDeletion state) { write_remote_deletion(writer, record, state); }},
               record.change);
  }
  return bytes;
}

std::expected<RemoteMetadataRecord, std::string_view> decode_remote_record(ByteView value) {
  protocol::Reader reader{value};
  const std::uint32_t frame = reader.unsigned_varint();
  const std::uint32_t type = reader.unsigned_varint();
  const std::uint32_t version = reader.unsigned_varint();
  if (frame != remote_frame_version || type > remote_deletion_record || version != 0) {
    return std::unexpected("its type or version is unknown");
  }
  RemoteMetadataRecord record;
  reader.string(record.partition.topic, true);
  reader.value(record.partition.topic_id);
  reader.value(record.partition.partition);
  reader.skip_tagged_fields();
  const std::string_view wrong = type == remote_segment_record  ? read_remote_segment(reader, record)
                                 : type == remote_update_record ? read_remote_update(reader, record)
                                                                : read_remote_deletion(reader, record);
  if (reader.failed() || reader.remaining() != 0) return std::unexpected("it is malformed");
  if (!wrong.empty()) return std::unexpected(wrong);
  // The name becomes a part of object keys.
  constexpr std::string_view legal = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
  if (record.partition.partition < 0 || record.partition.topic.find_first_not_of(legal) != std::string::npos) {
    return std::unexpected("its partition is invalid");
  }
  return record;
}

void replay_remote_record(const RemoteMetadataRecord& record, RemotePartition& partition) {
  const auto update = [&](const RemoteSegmentUpdate& change) {
    if (change.is_abort) {
      partition.raise_fence(change.metadata_offset);
      partition.abort(change.segment);
    } else if (change.metadata_offset == no_offset) {
      // Segments expire oldest first, so this deletion also ends the earlier records. Earlier releases record nothing else.
      const RemoteSegmentRef segment = partition.segment(change.segment);
      if (segment != nullptr && segment->state == RemoteSegmentState::copy_finished &&
          change.state == RemoteSegmentState::delete_started) {
        partition.delete_records(segment->end_offset, segment->epochs.back().epoch);
      }
      partition.update(change.segment, change.state);
    } else if (change.metadata_offset >= partition.fence()) {
      partition.update(change.segment, change.state);
    } else {
      reached<"tiered: a deletion from before remote storage was enabled again is ignored">();
    }
  };
  const auto deletion = [&](RemotePartitionDeletion state) {
    state == RemotePartitionDeletion::finished ? partition.finish_deletion(record.time_ms) : partition.start_deletion();
  };
  const auto start = [&](const RemoteLogStart& change) {
    partition.topic_seen_at(change.metadata_offset);
    if (change.deletion.cause == DeletionCause::tiering_disabled) {
      if (change.metadata_offset < partition.fence()) return;
      partition.release(record.broker, change.metadata_offset);
    }
    partition.delete_records(change.deletion.end, change.deletion.epoch);
  };
  const auto health = [&](const RemoteCopyHealth& change) { partition.set_damaged(change.segment, change.is_damaged); };
  std::visit(Overloaded{[&](const RemoteSegment& segment) { partition.add(segment); }, update, deletion, start, health},
             record.change);
}

std::int32_t metadata_partition_of(const RemotePartitionId& id, std::int32_t partitions) {
  // Java's Objects.hash of the id's low half, its high half and the partition.
  const auto long_hash = [](std::uint64_t number) { return static_cast<std::uint32_t>(number ^ (number >> 32U)); };
  std::uint32_t hash = 1;
  for (const std::uint32_t part : {long_hash(id.topic_id.least_significant), long_hash(id.topic_id.most_significant),
                                   static_cast<std::uint32_t>(id.partition)}) {
    hash = (31 * hash) + part;
  }
  std::array<std::uint8_t, 4> key{};
  store_be(key.data(), hash);
  return static_cast<std::int32_t>(client::murmur2(key) & 0x7FFF'FFFFU) % partitions;
}

}  // namespace squall::broker
