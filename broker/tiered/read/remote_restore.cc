// Where a follower continues after OFFSET_MOVED_TO_TIERED_STORAGE. Only the end of a remote segment has a producer snapshot.
#include <algorithm>
#include <tuple>
#include <utility>

#include "broker/tiered/read/remote_reader.h"
#include "broker/tiered/upload/remote_policy.h"
#include "core/base/reached.h"
#include "core/runtime/deadline.h"

namespace squall::broker {
namespace {

LeaderEpoch epoch_of_last_record(const RemoteSegment& segment) {
  const auto after = std::ranges::lower_bound(segment.epochs, segment.end_offset, {}, &log::EpochStart::start);
  return after == segment.epochs.begin() ? no_epoch : std::prev(after)->epoch;
}

// In the order of preference.
std::vector<RemoteSegmentRef> restore_candidates(const RemotePartition& partition, const RestoreRequest& request) {
  std::vector<RemoteSegmentRef> candidates;
  for (const auto& [id, segment] : partition.segments()) {
    if (segment->state == RemoteSegmentState::copy_finished && segment->end_offset > request.own_end)
      candidates.push_back(segment);
  }
  std::ranges::sort(candidates, {}, [&](const RemoteSegmentRef& segment) {
    const std::int64_t distance = segment->end_offset.value() - request.leader_start.value();
    return std::tuple{distance < 0, std::max(distance, -distance), segment->id};
  });
  return candidates;
}

}  // namespace

bool RemoteReader::has_restore_point(const log::Log& log, Offset offset) const {
  const RemotePartition* const segments = metadata_.find(remote_id_of(log));
  if (segments == nullptr) return true;  // the follower has its own view
  return std::ranges::any_of(segments->spans(offset, log.log_end_offset(), lineage_of(log)), &RemoteSpan::reaches_segment_end);
}

// Skipping a record is like deleting it locally, so it needs the same proof of a copy. A disabling can leave deletions in
// flight, and gaps between the copies that remain.
Offset RemoteReader::skippable_end(const PartitionRef& partition, Offset from, const Lineage& lineage) {
  if (!fence_deletions_(partition)) return from;
  const RemotePartition* const segments = metadata_.find(remote_id_of(partition->log()));
  if (segments == nullptr) return from;
  const auto gap = first_gap(segments->intact_spans(from, lineage.end, lineage), from, lineage.end);
  return gap ? gap->from : lineage.end;
}

RemoteResult<RestorePoint> RemoteReader::find_restore_point(const PartitionRef& partition, const RestoreRequest& request) {
  constexpr Duration metadata_wait = std::chrono::seconds{2};
  constexpr int unusable_states_max = 3;
  if (!partition->online()) return std::unexpected{protocol::ErrorCode::kafka_storage_error};
  const RemotePartitionId id = remote_id_of(partition->log());
  const RemotePartition* const segments = metadata_.wait_until_loaded(id, runtime::deadline_in(world_, metadata_wait));
  if (segments == nullptr) return loader_.report(partition->name(), remote_metadata_missing());
  int unusable_states = 0;
  Offset end_max{INT64_MAX};
  for (const RemoteSegmentRef& segment : restore_candidates(*segments, request)) {
    if (segment->end_offset > end_max) continue;
    const auto is_shared = request.leader_has(epoch_of_last_record(*segment), segment->end_offset);
    if (!is_shared) return std::unexpected{is_shared.error()};
    if (!*is_shared) {
      reached<"tiered: a follower skips a remote segment that its leader has lost">();
      continue;
    }
    auto state = loader_.load_end_state(id, *segment);
    if (state && segment->end_offset > request.leader_local_start) {
      end_max = skippable_end(partition, request.leader_local_start, {.epochs = state->epochs, .end = segment->end_offset});
      if (segment->end_offset > end_max) {
        reached<"tiered: a follower rejects a restore point after records without a lasting copy">();
        continue;
      }
    }
    if (state) return RestorePoint{segment->end_offset, std::move(state->epochs), std::move(state->producer_snapshot)};
    // If only this object is missing or corrupt, the next segment serves as well.
    const auto error = loader_.report(partition->name(), state.error());
    if (++unusable_states == unusable_states_max) return error;
  }
  return std::unexpected{protocol::ErrorCode::replica_not_available};
}

}  // namespace squall::broker
