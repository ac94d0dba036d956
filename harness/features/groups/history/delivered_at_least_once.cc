#include "harness/features/groups/history/delivered_at_least_once.h"

#include <fmt/format.h>

#include <algorithm>

namespace squall::scenarios {

DeliveredAtLeastOnce::Progress& DeliveredAtLeastOnce::progress(std::string_view group, PartitionId partition) {
  auto known = groups_.find(group);
  if (known == groups_.end()) known = groups_.emplace(std::string{group}, Group{}).first;
  return known->second.partitions[partition];
}

void DeliveredAtLeastOnce::begins(std::string_view group, PartitionId partition, std::int64_t offset) {
  Progress& seen = progress(group, partition);
  if (seen.begin >= 0) return;
  seen.begin = offset;
  seen.frontier = std::max(seen.frontier, offset);
}

void DeliveredAtLeastOnce::deleted_below(std::string_view group, PartitionId partition, std::int64_t offset) {
  Progress& seen = progress(group, partition);
  seen.frontier = std::max(seen.frontier, offset);
  processed(group, partition, offset, offset);
}

void DeliveredAtLeastOnce::skip_compacted(const History& history, std::string_view group, PartitionId partition,
                                          std::int64_t next) {
  const PartitionHistory& known = history.partition(partition);
  if (known.compacted_keys() == nullptr) return;
  Progress& seen = progress(group, partition);
  for (; seen.frontier < next; ++seen.frontier) {
    seen.frontier = std::min(next, known.first_required(seen.frontier));
    const bool is_acknowledged = (known.slot(seen.frontier).flags & Slot::acknowledged) != 0;
    if (seen.frontier >= std::min(next, known.end()) || (is_acknowledged && !seen.processed.contains(seen.frontier))) return;
  }
}

void DeliveredAtLeastOnce::processed(std::string_view group, PartitionId partition, std::int64_t from, std::int64_t to) {
  Progress& seen = progress(group, partition);
  if (seen.begin < 0) seen.begin = seen.frontier = from;
  groups_.find(group)->second.repeated += static_cast<std::uint64_t>(seen.processed.add(from, to));
  seen.frontier = seen.processed.first_absent(seen.frontier);
}

std::optional<std::string> DeliveredAtLeastOnce::missing(const PartitionHistory& partition, const Progress& seen,
                                                         std::int64_t end, Instant at) {
  end = std::min(end, partition.end());
  for (std::int64_t offset = std::max(seen.frontier, partition.deletable_below()); offset < end; ++offset) {
    // A loss that reuses offsets leaves no gap: a member skips only offsets that the group has processed before.
    if (partition.excused(at, offset)) break;
    const Slot slot = partition.slot(offset);
    if ((slot.flags & Slot::acknowledged) == 0) continue;
    if (!seen.processed.contains(offset) && partition.first_required(offset) == offset) {
      return describe(partition, slot.client, slot.sequence, offset);
    }
  }
  return std::nullopt;
}

void DeliveredAtLeastOnce::committed(const History& history, std::string_view group, PartitionId partition, std::int64_t offset,
                                     Instant at) {
  if (const auto record = missing(history.partition(partition), progress(group, partition), offset, at)) {
    return during(at, at).fail("commit_skips_record", {.group = group},
                               fmt::format("group \"{}\" commits offset {}, but has not processed {}", group, offset, *record));
  }
  pass({}, {.group = group});
}

void DeliveredAtLeastOnce::ended(const History& history, std::string_view group, PartitionId partition, Instant at) {
  const PartitionHistory& known = history.partition(partition);
  if (const auto record = missing(known, progress(group, partition), known.end(), at)) {
    return during(at, at).fail("not_processed", {.group = group},
                               fmt::format("group \"{}\" has not processed {} within the time limit", group, *record));
  }
  pass({}, {.group = group});
}

std::int64_t DeliveredAtLeastOnce::frontier(std::string_view group, PartitionId partition) const {
  const auto known = groups_.find(group);
  if (known == groups_.end()) return 0;
  const auto seen = known->second.partitions.find(partition);
  return seen == known->second.partitions.end() ? 0 : seen->second.frontier;
}

std::uint64_t DeliveredAtLeastOnce::repeated(std::string_view group) const {
  const auto known = groups_.find(group);
  return known == groups_.end() ? 0 : known->second.repeated;
}

}  // namespace squall::scenarios
