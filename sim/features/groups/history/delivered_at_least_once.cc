#include "sim/features/groups/history/delivered_at_least_once.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/features/groups/history/groups_waivers.h"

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

void DeliveredAtLeastOnce::reset_to_latest(const History& history, std::string_view group, PartitionId partition,
                                           std::int64_t offset) {
  const std::int64_t from = frontier(group, partition);
  if (offset <= from) return;
  const Subject skipped = group_subject(history.partition(partition), group, {from, offset});
  list().waivers().open(latest_offset_reset_waiver, skipped,
                        {list().now(), "a member reset its position to the latest offset"});
  if (skips("reset", skipped)) deleted_below(group, partition, offset);
}

void DeliveredAtLeastOnce::compare(const History& history, std::string_view group, PartitionId partition,
                                   std::optional<std::int64_t> commit, Instant at) {
  const PartitionHistory& known = history.partition(partition);
  const Progress& seen = progress(group, partition);
  const Check check = during(at, at);
  const char* const code = commit ? "commit_skips_record" : "not_processed";
  const std::int64_t end = std::min(commit.value_or(INT64_MAX), known.end());
  for (std::int64_t offset = std::max(seen.frontier, known.deletable_below()); offset < end; ++offset) {
    const Subject record = group_subject(known, group, {offset, offset + 1});
    // The run has not waited for a group whose next record is waived.
    if (!commit && check.skips(code, record)) return;
    const Slot slot = known.slot(offset);
    if ((slot.flags & Slot::acknowledged) == 0 || seen.processed.contains(offset) || known.first_required(offset) != offset)
      continue;
    const std::string what = describe(known, slot.client, slot.sequence, offset);
    check.fail(code, record,
               commit ? fmt::format("group \"{}\" commits offset {}, but has not processed {}", group, *commit, what)
                      : fmt::format("group \"{}\" has not processed {} within the time limit", group, what));
    if (!check.is_waived(code, record)) return;
  }
  check.pass(code, group_subject(known, group, {0, end}));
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
