#include "harness/features/replication/nodes/high_watermark_monotonic.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

namespace squall::scenarios {

HighWatermarkMonotonic::Place HighWatermarkMonotonic::place(std::uint32_t node, std::string_view partition, Offset first) {
  if (node >= nodes_.size()) nodes_.resize(node + 1);
  Marks& marks = nodes_[node];
  if (Mark* const found = marks.find(partition)) return {found, false};
  return {&(marks[partition] = Mark{first, &commits_[std::string{partition}]}), true};
}

// The waiver ends by offset, not by the time of the truncation. A replica may return at any time with the lost records, or
// with a checkpoint of their high watermark.
bool HighWatermarkMonotonic::may_lose(const Commits& commits, const Truncation& cut, Offset offset) {
  if (offset.value() < cut.excused_from) return false;
  if (cut.excused_until == end_of_time || commits.had_stale_leader) return true;
  const auto later = std::ranges::upper_bound(commits.peaks, cut.excused_until, {}, &std::pair<Instant, Offset>::first);
  return later != commits.peaks.begin() && offset < std::prev(later)->second;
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
  // What lay below the log start was deleted on purpose, and a compaction gap has no records to lose.
  const Offset gone_from = std::max(cut.end, cut.log_start);
  expect(std::max(gone_from, cut.gap_end) >= cut.high_watermark || may_lose(*mark.commits, cut, gone_from), "truncated",
         log_subject(partition, cut.server), "{} truncated {} to {}, but its high watermark was {}", node_name, partition,
         cut.end, cut.high_watermark);
}

void HighWatermarkMonotonic::leader_started(std::string_view partition, LeaderEpoch epoch, Offset log_end) {
  Commits& commits = commits_[std::string{partition}];
  // In the first epoch, any earlier commits are those of a deleted topic with the same name.
  if (epoch != LeaderEpoch{0} && !commits.peaks.empty() && log_end < commits.peaks.back().second)
    commits.had_short_leader = true;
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
