#include "broker/tiered/read/segment_loader.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/reached.h"
#include "core/runtime/events.h"
#include "core/runtime/job.h"

namespace squall::broker {
namespace {

constexpr int download_attempts = 2;

// Clients retry KAFKA_STORAGE_ERROR in silence, and show CORRUPT_MESSAGE to the application.
RemoteFailure download_failure(const std::string& key, const RemoteSegment& segment, const StoreError& error) {
  const bool is_corrupt = error.kind == StoreErrorKind::corrupt;
  std::string detail = error.message;
  if (is_corrupt || error.kind == StoreErrorKind::not_found) {
    detail += fmt::format(
        "; if this persists, restore it from a backup, or move its consumers to offset {0}; DeleteRecords up to offset {0} "
        "also skips it, but deletes all earlier records of the partition",
        segment.end_offset);
  }
  return {.code = is_corrupt ? protocol::ErrorCode::corrupt_message : protocol::ErrorCode::kafka_storage_error,
          .object = key,
          .reason = std::string{to_string(error.kind)},
          .detail = std::move(detail)};
}

}  // namespace

RemoteFailure remote_metadata_missing() {
  reached<"tiered: a read finds the remote metadata not loaded">();
  return {.code = protocol::ErrorCode::replica_not_available,
          .reason = "metadata-not-loaded",
          .detail = "this broker has not caught up with __remote_log_metadata; if this persists, check that topic's leaders"};
}

Loaded<RemoteSpan> find_remote_span(const RemoteMetadata& metadata, const log::Log& log, Offset offset) {
  const RemotePartition* const partition = metadata.find(remote_id_of(log));
  if (partition == nullptr) return std::unexpected{remote_metadata_missing()};
  if (auto span = partition->find(offset, lineage_of(log))) return std::move(*span);
  reached<"tiered: a read finds no remote segment for its offset">();
  return std::unexpected{
      RemoteFailure{.code = protocol::ErrorCode::replica_not_available,
                    .reason = "no-segment",
                    .detail = fmt::format("__remote_log_metadata has no segment with offset {} of this log; if that topic "
                                          "lost records, the leader may still be recording them again from the store; use "
                                          "DeleteRecords only if the leader keeps logging these offsets with operation=check",
                                          offset)}};
}

RemoteFailure SegmentLoader::corrupt(const RemotePartitionId& partition, const RemoteSegment& segment, SegmentObject object,
                                     std::string_view flaw) const {
  const std::string key = object_key(cluster_id_, partition, segment, object);
  return download_failure(key, segment,
                          {.kind = StoreErrorKind::corrupt,
                           .message = fmt::format("object {} in {} is corrupt: {}", key, store_.location(), flaw)});
}

template <class Part, class Decode>
Loaded<Part> SegmentLoader::load_object(const RemotePartitionId& partition, const RemoteSegment& segment, SegmentObject object,
                                        Decode decode) {
  const std::string key = object_key(cluster_id_, partition, segment, object);
  for (int attempt = 1;; ++attempt) {
    downloads_.add();
    const auto bytes = store_.get(key, small_object_bytes_max);
    if (!bytes) return std::unexpected{download_failure(key, segment, bytes.error())};
    downloaded_bytes_.add(bytes->size());
    auto part = decode(*bytes, segment);
    if (part) return std::move(*part);
    reached<"tiered: a downloaded index or end state is corrupt">();
    if (attempt == download_attempts) return std::unexpected{corrupt(partition, segment, object, part.error())};
  }
}

Loaded<SegmentIndex> SegmentLoader::load_index(const RemotePartitionId& partition, const RemoteSegment& segment) {
  return load_object<SegmentIndex>(partition, segment, SegmentObject::index, decode_segment_index);
}

Loaded<SegmentEndState> SegmentLoader::load_end_state(const RemotePartitionId& partition, const RemoteSegment& segment) {
  return load_object<SegmentEndState>(partition, segment, SegmentObject::state, decode_segment_end_state);
}

Loaded<std::unique_ptr<std::uint8_t[]>> SegmentLoader::load_blocks(const RemotePartitionId& partition,
                                                                   const RemoteSegment& segment, BlockRun& run) {
  const std::string key = object_key(cluster_id_, partition, segment, SegmentObject::data);
  for (int attempt = 1;; ++attempt) {
    auto data = std::make_unique_for_overwrite<std::uint8_t[]>(run.bytes());
    const MutableBytes bytes{data.get(), run.bytes()};
    downloads_.add();
    const auto read = store_.read(key, run.position(), bytes);
    std::size_t intact = 0;
    if (read) {
      downloaded_bytes_.add(bytes.size());
      const Duration estimate = runtime::estimated_time(runtime::Cost::checksummed_byte, bytes.size());
      intact = runtime::compute(world_, estimate, [&](runtime::JobCosts& costs) {
        costs.charge(runtime::Cost::checksummed_byte, bytes.size());
        return count_intact_blocks(run, bytes);
      });
      if (intact < run.blocks.size()) reached<"tiered: a downloaded block is corrupt">();
    }
    run.keep_first(std::max<std::size_t>(intact, 1));
    if (intact > 0) return data;
    // A truncated object may still have the first block.
    const bool is_corrupt = read || read.error().kind == StoreErrorKind::corrupt;
    if (is_corrupt && attempt < download_attempts) continue;
    if (!read) return std::unexpected{download_failure(key, segment, read.error())};
    const std::string flaw =
        fmt::format("the checksum of offsets {} to {} at byte {} does not match", run.from, run.to - 1, run.position());
    return std::unexpected{corrupt(partition, segment, SegmentObject::data, flaw)};
  }
}

std::unexpected<protocol::ErrorCode> SegmentLoader::report(const log::TopicPartition& partition, const RemoteFailure& failure) {
  constexpr Duration period = std::chrono::seconds{30};
  constexpr std::size_t events_per_period = 32;
  errors_.add();
  const Instant now = world_.now();
  if (now - reported_since_ >= period) {
    reported_.clear();
    reported_since_ = now;
  }
  const std::string name = log::directory_name(partition);
  if (reported_.size() < events_per_period && reported_.insert(name + failure.object + failure.reason).second) {
    world_.emit(runtime::EventName::remote_read_failed,
                {{"partition", name}, {"object", failure.object}, {"reason", failure.reason}, {"detail", failure.detail}});
  }
  return std::unexpected{failure.code};
}

}  // namespace squall::broker
