#include "sim/features/replication/nodes/high_watermark_monotonic.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/features/replication/nodes/replication_waivers.h"

namespace squall::scenarios {

HighWatermarkMonotonic::Place HighWatermarkMonotonic::place(std::uint32_t node, std::string_view partition, Offset first) {
  if (node >= nodes_.size()) nodes_.resize(node + 1);
  Marks& marks = nodes_[node];
  if (Mark* const found = marks.find(partition)) return {found, false};
  return {&(marks[partition] = Mark{first, &commits_[std::string{partition}]}), true};
}

// The waiver ends by offset, not by the time of the truncation. A replica may return at any time with the lost records, or
// with a checkpoint of their high watermark.
void HighWatermarkMonotonic::loss_changed(const WaiverRecord& loss, bool is_over) {
  Commits& commits = commits_[fmt::format("{}-{}", loss.scope.topic, loss.scope.partition)];
  if (commits.lost == nullptr)
    commits.lost = &list().waivers().open(lost_records_truncated_waiver, loss.scope.as<std::string_view>(), loss.cause);
  SubjectRange& range = commits.lost->scope.offsets;
  range.from = std::min(range.from, loss.scope.offsets.from);
  range.to = is_over && !commits.had_stale_leader ? std::max(range.from, commits.peak.value()) : INT64_MAX;
}

void HighWatermarkMonotonic::repaired(std::uint32_t node, std::string_view partition, Offset log_end) {
  Mark* const mark = node < nodes_.size() ? nodes_[node].find(partition) : nullptr;
  if (mark != nullptr) mark->offset = std::min(mark->offset, log_end);
}

void HighWatermarkMonotonic::stale_leader_started(std::string_view partition) {
  Commits& commits = commits_[std::string{partition}];
  commits.had_stale_leader = true;
  if (commits.lost != nullptr) commits.lost->scope.offsets.to = INT64_MAX;
}

void HighWatermarkMonotonic::fell(std::string_view node, std::string_view partition, Offset from, Offset to) const {
  fail("decreased", log_subject(partition),
       fmt::format("the high watermark of {} on {} went from {} to {}", partition, node, from, to));
}

void HighWatermarkMonotonic::truncated(std::uint32_t node, std::string_view node_name, std::string_view partition,
                                       const Truncation& cut) {
  const Offset left = std::min(cut.end, cut.high_watermark);
  Mark& mark = *place(node, partition, left).known;
  mark.offset = left;
  if (!cut.is_checked) return;
  // What lay below the log start was deleted on purpose, and a compaction gap has no records to lose.
  const Offset gone_from = std::max(cut.end, cut.log_start);
  std::int64_t first = gone_from.value();
  // A log never ends in a gap, so the truncation of lost records also covers what compaction removed before them.
  if (const WaiverRecord* lost = mark.commits->lost;
      cut.is_compacted && lost != nullptr && lost->scope.offsets.from < cut.high_watermark.value())
    first = std::max(first, lost->scope.offsets.from);
  Subject removed = log_subject(partition, cut.server);
  removed.offsets = {first, first + 1};
  expect(std::max(gone_from, cut.gap_end) >= cut.high_watermark, "truncated", removed,
         "{} truncated {} to {}, but its high watermark was {}", node_name, partition, cut.end, cut.high_watermark);
}

void HighWatermarkMonotonic::leader_started(std::string_view partition, LeaderEpoch epoch, Offset log_end) {
  // In the first epoch, any earlier commits are those of a deleted topic with the same name.
  const auto commits = epoch == LeaderEpoch{0} ? commits_.end() : commits_.find(std::string{partition});
  if (commits != commits_.end() && log_end < commits->second.peak) commits->second.had_short_leader = true;
}

bool HighWatermarkMonotonic::has_lost_commits(std::string_view partition) const {
  const auto commits = commits_.find(std::string{partition});
  return commits != commits_.end() && (commits->second.had_short_leader || commits->second.had_stale_leader);
}

void HighWatermarkMonotonic::removed(std::uint32_t node, std::string_view partition) {
  if (node < nodes_.size()) nodes_[node].erase(partition);
}

void HighWatermarkMonotonic::started(std::uint32_t node) {
  if (node < nodes_.size()) nodes_[node].clear();
}

}  // namespace squall::scenarios
