// Downloads the parts of remote segments and verifies them. A part that is corrupt is downloaded a second time before that
// counts as a failure. Every call except `report` may wait.
#pragma once

#include <expected>
#include <set>
#include <string>

#include "broker/tiered/metadata/remote_metadata.h"
#include "broker/tiered/read/remote_cache.h"
#include "broker/tiered/store/object_store.h"
#include "core/runtime/world.h"

namespace squall::broker {

template <class T>
using Loaded = std::expected<T, RemoteFailure>;

// The remote metadata of this broker is not loaded, or has no segment with that offset.
[[nodiscard]] Loaded<RemoteSpan> find_remote_span(const RemoteMetadata& metadata, const log::Log& log, Offset offset);
[[nodiscard]] RemoteFailure remote_metadata_missing();

class SegmentLoader {
 public:
  // All must outlive it. `cluster_id` may be set later, before the first call.
  SegmentLoader(runtime::World& world, ObjectStore& store, const std::string& cluster_id)
      : world_{world}, store_{store}, cluster_id_{cluster_id} {}

  [[nodiscard]] Loaded<SegmentIndex> load_index(const RemotePartitionId& partition, const RemoteSegment& segment);
  [[nodiscard]] Loaded<SegmentEndState> load_end_state(const RemotePartitionId& partition, const RemoteSegment& segment);
  // Shortens `run` to the blocks before the first corrupt one, or to its first block after a failure.
  [[nodiscard]] Loaded<std::unique_ptr<std::uint8_t[]>> load_blocks(const RemotePartitionId& partition,
                                                                    const RemoteSegment& segment, BlockRun& run);
  [[nodiscard]] RemoteFailure corrupt(const RemotePartitionId& partition, const RemoteSegment& segment, SegmentObject object,
                                      std::string_view flaw) const;

  // Counts a failure that a client or a follower gets, and emits `remote-read-failed` unless it has just done so.
  std::unexpected<protocol::ErrorCode> report(const log::TopicPartition& partition, const RemoteFailure& failure);

 private:
  template <class Part, class Decode>
  Loaded<Part> load_object(const RemotePartitionId& partition, const RemoteSegment& segment, SegmentObject object,
                           Decode decode);

  runtime::World& world_;
  ObjectStore& store_;
  const std::string& cluster_id_;
  runtime::Counter& downloads_ = world_.metrics().counter("squall_broker_remote_downloads_total");
  runtime::Counter& downloaded_bytes_ = world_.metrics().counter("squall_broker_remote_downloaded_bytes_total");
  runtime::Counter& errors_ = world_.metrics().counter("squall_broker_remote_fetch_errors_total");
  std::set<std::string> reported_;
  Instant reported_since_{};
};

}  // namespace squall::broker
