#include "broker/tiered/upload/stored_segment.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/crc32c.h"
#include "broker/tiered/upload/remote_policy.h"
#include "protocol/record_batch.h"

namespace squall::broker {
namespace {

std::unexpected<StoreError> corrupt_stored_object(std::string_view key, std::string_view flaw) {
  return std::unexpected(
      StoreError{.kind = StoreErrorKind::corrupt, .message = fmt::format("object {} is corrupt: {}", key, flaw)});
}

StoreResult<Offset> read_block_end(ObjectStore& store, const std::string& key, const SegmentBlock& block) {
  ByteBuffer bytes;
  bytes.resize(block.bytes);
  if (auto read = store.read(key, block.position, bytes); !read) return std::unexpected(std::move(read.error()));
  if (crc32c(bytes) != block.crc) return corrupt_stored_object(key, "the checksum of its last block is wrong");
  Offset end = no_offset;
  protocol::BatchCursor cursor{bytes};
  for (protocol::RecordBatchView batch; cursor.next(batch);) end = batch.next_offset();
  if (end <= block.base_offset) return corrupt_stored_object(key, "its last block has no records");
  return end;
}

StoreResult<RemoteSegment> read_stored_segment_once(ObjectStore& store, std::string_view cluster_id,
                                                    const RemotePartitionId& partition, const ObjectName& name,
                                                    const ObjectInfo& data) {
  RemoteSegment segment{.id = name.segment,
                        .start_offset = name.start_offset,
                        .end_offset = Offset{INT64_MAX},
                        .size_bytes = data.size,
                        .leader_epoch = name.leader_epoch};
  const std::string index_key = object_key(cluster_id, partition, segment, SegmentObject::index);
  const auto index_bytes = store.get(index_key, small_object_bytes_max);
  if (!index_bytes) return std::unexpected(index_bytes.error());
  const auto index = decode_segment_index(*index_bytes, segment);
  if (!index) return corrupt_stored_object(index_key, index.error());

  const auto records_end = read_block_end(store, data.key, index->blocks.back());
  if (!records_end) return std::unexpected(records_end.error());
  segment.has_aborted_transactions = !index->aborted.empty();
  for (const SegmentBlock& block : index->blocks) {
    segment.max_timestamp_ms = std::max(segment.max_timestamp_ms, block.max_timestamp_ms);
  }
  if (segment.max_timestamp_ms < 0) segment.max_timestamp_ms = to_ms(data.modified_at);

  const std::string state_key = object_key(cluster_id, partition, segment, SegmentObject::state);
  const auto state_bytes = store.get(state_key, small_object_bytes_max);
  if (!state_bytes) return std::unexpected(state_bytes.error());
  const auto state = decode_segment_end_state(*state_bytes, segment);
  if (!state) return corrupt_stored_object(state_key, state.error());
  // A segment that was compacted before its upload can end after its last record. If a transaction is also open at its end,
  // this is only a lower bound. The next copy's start is not used, because that would hide a copy that is missing.
  segment.end_offset = std::max({*records_end, index->first_open_offset, state->epochs.back().start + 1});
  segment.epochs = epochs_between(state->epochs, segment.start_offset, segment.end_offset);
  return segment;
}

}  // namespace

StoreResult<RemoteSegment> read_stored_segment(ObjectStore& store, std::string_view cluster_id,
                                               const RemotePartitionId& partition, const ObjectName& name,
                                               const ObjectInfo& data) {
  // The orphan sweep may delete a corrupt copy, so one bad download is not enough evidence.
  constexpr int attempts_max = 3;
  for (int attempt = 1;; ++attempt) {
    auto segment = read_stored_segment_once(store, cluster_id, partition, name, data);
    if (segment || segment.error().kind != StoreErrorKind::corrupt || attempt == attempts_max) return segment;
  }
}

StoreResult<RemoteSegment> find_stored_segment(ObjectStore& store, std::string_view cluster_id,
                                               const RemotePartitionId& partition, const ObjectName& name) {
  const RemoteSegment segment{.id = name.segment, .start_offset = name.start_offset, .leader_epoch = name.leader_epoch};
  const std::string key = object_key(cluster_id, partition, segment, SegmentObject::data);
  for (std::string next;;) {
    auto page = store.list(key, next);
    if (!page) return std::unexpected(std::move(page.error()));
    const auto data = std::ranges::find(page->objects, key, &ObjectInfo::key);
    if (data != page->objects.end()) return read_stored_segment(store, cluster_id, partition, name, *data);
    if (page->next.empty()) break;
    next = std::move(page->next);
  }
  return std::unexpected(
      StoreError{.kind = StoreErrorKind::not_found, .message = fmt::format("object {} does not exist", key)});
}

}  // namespace squall::broker
