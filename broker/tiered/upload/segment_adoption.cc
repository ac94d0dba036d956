// The part of RemoteCleaner that records segments again after __remote_log_metadata has lost their records.
//
// Invariant: a segment is adopted only for retained offsets that are in neither tier. Any other object without a record may
// have a deletion in flight, so no replica may come to rely on it.
#include <algorithm>
#include <array>
#include <functional>
#include <tuple>
#include <utility>

#include "base/reached.h"
#include "broker/tiered/upload/remote_cleaner.h"
#include "broker/tiered/upload/stored_segment.h"

namespace squall::broker {
namespace {

struct AdoptionCandidate {
  ObjectName name;
  ObjectInfo data;
  bool was_aborted = false;

  // Offsets are uploaded again when their copy is aborted or deleted, so an older copy may have a deletion in flight.
  [[nodiscard]] auto preference() const {
    return std::tuple{!was_aborted, name.leader_epoch, data.modified_at, std::string_view{data.key}};
  }
};

}  // namespace

// Offsets below `deleted_end` were deleted on purpose; see `skip_deleted_offsets`.
std::optional<OffsetGap> RemoteCleaner::lost_offsets(const RemotePartitionId& id, const Leadership& leader, Offset from) const {
  const RemotePartition* const remote = state(id, leader);
  if (remote == nullptr || !leader.log().config().remote_storage) return std::nullopt;
  const log::Log& log = leader.log();
  from = std::max({from, log.log_start_offset(), remote->deleted_end()});
  const Offset to = log.local_log_start_offset();
  return first_gap(remote->spans(from, to, lineage_of(log)), from, to);
}

RemoteCleaner::Step RemoteCleaner::adopt_segments(const RemotePartitionId& id, const Leadership& leader) {
  const std::string prefix = partition_prefix(context_.cluster_id, id);
  const auto is_candidate = [&](const ObjectName& name) {
    if (name.leader_epoch > leader.epoch || !lost_offsets(id, leader, name.start_offset)) return false;
    const RemoteSegmentRef recorded = state(id, leader)->segment(name.segment);
    return recorded == nullptr || recorded->state == RemoteSegmentState::copy_started;
  };
  std::vector<AdoptionCandidate> candidates;
  for (std::string next; lost_offsets(id, leader, Offset{0});) {
    auto page = context_.store.list(prefix, next);
    if (!page) return std::unexpected(std::move(page.error().message));
    for (ObjectInfo& object : page->objects) {
      if (!object.key.starts_with(prefix) || !object.key.ends_with(".log")) continue;
      const auto name = parse_object_name(std::string_view{object.key}.substr(prefix.size()));
      if (!name || !is_candidate(*name)) continue;
      candidates.push_back({.name = *name, .data = std::move(object)});
    }
    if (page->next.empty()) break;
    next = std::move(page->next);
  }
  if (candidates.empty()) return {};
  // This broker's view of the records may only be lagging.
  if (auto current = context_.metadata.catch_up(id); !current) return current;
  const RemotePartition* const remote = state(id, leader);
  if (remote == nullptr) return {};
  for (AdoptionCandidate& candidate : candidates) candidate.was_aborted = remote->was_aborted(candidate.name.segment);
  std::ranges::sort(candidates, std::greater{}, &AdoptionCandidate::preference);
  for (const AdoptionCandidate& candidate : candidates) {
    if (!is_candidate(candidate.name)) continue;
    auto segment = read_stored_segment(context_.store, context_.cluster_id, id, candidate.name, candidate.data);
    if (segment) {
      if (auto adopted = adopt(id, leader, *std::move(segment)); !adopted) return adopted;
    } else if (segment.error().kind == StoreErrorKind::corrupt) {
      context_.failures.report("adopt", partition_name(id), segment.error().message);
    } else if (segment.error().kind != StoreErrorKind::not_found) {
      return std::unexpected(std::move(segment.error().message));
    }
  }
  return {};
}

RemoteCleaner::Step RemoteCleaner::adopt(const RemotePartitionId& id, const Leadership& leader, RemoteSegment segment) {
  const auto lost = lost_offsets(id, leader, segment.start_offset);
  const ImageRef image = context_.control.image();
  if (!lost || image->find(id.topic_id) == nullptr) return {};
  if (end_in_lineage(segment, lineage_of(leader.log())) <= lost->from) return {};
  segment.metadata_offset = image->end_offset;
  const std::array<RemoteChange, 2> changes{segment, RemoteSegmentUpdate{.segment = segment.id}};
  if (auto published = context_.metadata.publish(id, changes); !published) return published;
  reached<"tiered: a segment whose records were lost is adopted">();
  adopted_segments_.add();
  return {};
}

}  // namespace squall::broker
