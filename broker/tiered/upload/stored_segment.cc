#include "broker/tiered/upload/stored_segment.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>

#include "broker/tiered/upload/remote_policy.h"
#include "core/base/crc32c.h"
#include "core/protocol/record_batch.h"
#include "core/runtime/job.h"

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

template <class Download>
auto retry_corrupt_download(Download download) {
  constexpr int attempts_max = 3;
  for (int attempt = 1;; ++attempt) {
    auto result = download();
    if (result || result.error().kind != StoreErrorKind::corrupt || attempt == attempts_max) return result;
  }
}

template <class Part, class Decode>
StoreResult<Part> read_small_object(const StoredPartition& stored, const RemoteSegment& segment, SegmentObject object,
                                    Decode decode) {
  const std::string key = stored.key(segment, object);
  return retry_corrupt_download([&]() -> StoreResult<Part> {
    const auto bytes = stored.store.get(key, small_object_bytes_max);
    if (!bytes) return std::unexpected(bytes.error());
    auto part = decode(*bytes, segment);
    if (!part) return corrupt_stored_object(key, part.error());
    return *std::move(part);
  });
}

StoreResult<void> read_verified_blocks(runtime::World& world, ObjectStore& store, const std::string& key,
                                       std::span<const SegmentBlock> blocks, MutableBytes into) {
  const std::uint32_t first = blocks.front().position;
  if (auto read = store.read(key, first, into); !read) return read;
  const auto estimate = runtime::estimated_time(runtime::Cost::checksummed_byte, into.size());
  const Offset corrupt = runtime::compute(world, estimate, [&](runtime::JobCosts& costs) {
    costs.charge(runtime::Cost::checksummed_byte, into.size());
    for (const SegmentBlock& block : blocks) {
      if (crc32c(into.subspan(block.position - first, block.bytes)) != block.crc) return block.base_offset;
    }
    return no_offset;
  });
  if (corrupt == no_offset) return {};
  return corrupt_stored_object(key, fmt::format("the checksum of the block at offset {} is wrong", corrupt.value()));
}

}  // namespace

StoreResult<void> for_each_object(ObjectStore& store, const std::string& prefix,
                                  const std::function<void(ObjectInfo&)>& visit) {
  for (std::string next;;) {
    auto page = store.list(prefix, next);
    if (!page) return std::unexpected(std::move(page.error()));
    for (ObjectInfo& object : page->objects) {
      if (object.key.starts_with(prefix)) visit(object);
    }
    if (page->next.empty()) return {};
    next = std::move(page->next);
  }
}

StoreResult<std::vector<ListedObject>> StoredPartition::list() const {
  const std::string prefix = partition_prefix(cluster_id, id);
  std::vector<ListedObject> objects;
  const auto listed = for_each_object(store, prefix, [&](ObjectInfo& object) {
    const auto name = parse_object_name(std::string_view{object.key}.substr(prefix.size()));
    if (name) objects.push_back({.name = *name, .info = std::move(object)});
  });
  if (!listed) return std::unexpected(listed.error());
  return objects;
}

StoreResult<SegmentEndState> StoredPartition::end_state(const RemoteSegment& segment) const {
  return read_small_object<SegmentEndState>(*this, segment, SegmentObject::state, decode_segment_end_state);
}

StoreResult<RemoteSegment> StoredPartition::describe(const ListedObject& data) const {
  RemoteSegment segment{.id = data.name.segment,
                        .start_offset = data.name.start_offset,
                        .end_offset = Offset{INT64_MAX},
                        .size_bytes = data.info.size,
                        .leader_epoch = data.name.leader_epoch};
  const auto state = end_state(segment);
  if (!state) return std::unexpected(state.error());
  const auto index = read_small_object<SegmentIndex>(*this, segment, SegmentObject::index, decode_segment_index);
  if (!index) return std::unexpected(index.error());
  const auto records_end = retry_corrupt_download([&] { return read_block_end(store, data.info.key, index->blocks.back()); });
  if (!records_end) return std::unexpected(records_end.error());
  segment.has_aborted_transactions = !index->aborted.empty();
  for (const SegmentBlock& block : index->blocks) {
    segment.max_timestamp_ms = std::max(segment.max_timestamp_ms, block.max_timestamp_ms);
  }
  if (segment.max_timestamp_ms < 0) segment.max_timestamp_ms = to_ms(data.info.modified_at);
  // A segment that was compacted before its upload can end after its last record. The index gives that end unless a
  // transaction is open. The next copy's start is not used, because that would hide a copy that is missing.
  segment.end_offset = std::max({*records_end, index->first_open_offset, state->epochs.back().start + 1});
  if (index->first_open_offset < segment.end_offset) {
    const auto end = read_small_object<Offset>(*this, segment, SegmentObject::end, decode_segment_end);
    if (!end && end.error().kind != StoreErrorKind::not_found) return std::unexpected(end.error());
    segment.end_offset = std::max(segment.end_offset, end.value_or(no_offset));
  }
  segment.epochs = epochs_between(state->epochs, segment.start_offset, segment.end_offset);
  return segment;
}

StoreResult<void> StoredPartition::verify(runtime::World& world, const RemoteSegment& segment,
                                          const BlockVisitor& visit) const {
  constexpr std::size_t download_bytes = std::size_t{4} << 20U;
  // The end state is uploaded last.
  if (const auto state = end_state(segment); !state) return std::unexpected(state.error());
  const auto index = read_small_object<SegmentIndex>(*this, segment, SegmentObject::index, decode_segment_index);
  if (!index) return std::unexpected(index.error());
  const std::string data = key(segment, SegmentObject::data);
  ByteBuffer bytes;
  for (std::span<const SegmentBlock> left{index->blocks}; !left.empty();) {
    std::size_t count = 0;
    std::size_t size = 0;
    for (; count < left.size() && size < download_bytes; ++count) size += left[count].bytes;
    bytes.resize(size);
    auto done = retry_corrupt_download([&] { return read_verified_blocks(world, store, data, left.first(count), bytes); });
    if (done && visit) done = visit(bytes);
    if (!done) return done;
    left = left.subspan(count);
  }
  return {};
}

}  // namespace squall::broker
