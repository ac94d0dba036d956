// The part of RemoteCleaner that records segments again after __remote_log_metadata has lost their records.
//
// Invariant: a segment is adopted only for retained offsets that have no other intact copy. Any other object without a record
// may have a deletion in flight, so no replica may come to rely on it.
#include <algorithm>
#include <functional>
#include <tuple>
#include <utility>

#include "broker/tiered/upload/remote_cleaner.h"
#include "broker/tiered/upload/stored_segment.h"
#include "core/base/reached.h"

namespace squall::broker {

std::optional<OffsetGap> RemoteCleaner::lost_offsets(const RemotePartitionId& id, const Leadership& leader, Offset from) const {
  const RemotePartition* const remote = state(id, leader);
  if (remote == nullptr || !leader.log().config().remote_storage) return std::nullopt;
  const log::Log& log = leader.log();
  const Lineage lineage = lineage_of(log);
  from = std::max({from, log.log_start_offset(), remote->recorded_start(lineage)});
  return first_uncopied(*remote, from, log.local_log_start_offset(), lineage);
}

RemoteCleaner::Step RemoteCleaner::adopt_segments(const RemotePartitionId& id, const Leadership& leader) {
  if (!lost_offsets(id, leader, Offset{0})) return {};
  const auto is_candidate = [&](const ListedObject& object) {
    const RemoteSegmentRef recorded = context_.recorded(id, object.name.segment);
    if (recorded != nullptr && recorded->state != RemoteSegmentState::copy_started) return false;
    return object.is_data() && object.name.leader_epoch <= leader.epoch &&
           lost_offsets(id, leader, object.name.start_offset).has_value();
  };
  const StoredPartition stored = context_.stored(id);
  auto candidates = stored.list();
  if (!candidates) return std::unexpected(std::move(candidates.error().message));
  std::erase_if(*candidates, std::not_fn(is_candidate));
  if (candidates->empty()) return {};
  // This broker's view of the records may only be lagging.
  if (auto current = context_.metadata.catch_up(id); !current) return current;
  const RemotePartition* const remote = state(id, leader);
  if (remote == nullptr) return {};
  // Offsets are uploaded again when their copy is aborted or deleted, so an older copy may have a deletion in flight.
  std::ranges::sort(*candidates, std::greater{}, [&](const ListedObject& data) {
    return std::tuple{!remote->was_deleted(data.name.segment), data.name.leader_epoch, data.info.modified_at,
                      std::string_view{data.info.key}};
  });
  for (const ListedObject& candidate : *candidates) {
    if (!is_candidate(candidate)) continue;
    auto segment = stored.describe(candidate);
    if (!segment) {
      if (!is_object_damage(segment.error())) return std::unexpected(std::move(segment.error().message));
      if (segment.error().kind == StoreErrorKind::corrupt)
        context_.failures.report("adopt", partition_name(id), segment.error().message);
      continue;
    }
    const auto lost = lost_offsets(id, leader, segment->start_offset);
    if (!lost || end_in_lineage(*segment, lineage_of(leader.log())) <= lost->from) continue;
    if (auto adopted = context_.adopt(id, *std::move(segment)); !adopted) return adopted;
    reached<"tiered: a segment whose records were lost is adopted">();
  }
  return {};
}

}  // namespace squall::broker
