#include "raft/controller/log_ranking.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace squall::raft {
namespace {

// The leader epoch of the record before `offset`; -1 if the report does not reach back that far.
std::int32_t reported_epoch_before(const ReplicaLog& log, std::int64_t offset) {
  std::int32_t epoch = -1;
  for (const auto& entry : log.epochs) {
    if (entry.start < offset) epoch = entry.epoch;
  }
  return epoch;
}

// A log that retention has emptied has only the epoch at its end.
std::pair<std::int32_t, std::int64_t> log_rank(const ReplicaLog& log) {
  const std::int32_t first = log.epochs.empty() || log.log_end == 0 ? -1 : log.epochs.front().epoch;
  return {std::max(first, reported_epoch_before(log, log.log_end)), log.log_end};
}

bool continues_log(const ReplicaLog& log, const ReplicaLog& base) {
  if (log.log_end <= base.log_end) return false;
  // An epoch that starts at the end of `base` has superseded all later records of earlier epochs.
  if (!base.epochs.empty() && log_rank(log).first < base.epochs.back().epoch) return false;
  // Compaction can hide where an epoch starts, but only below the high watermark.
  if (log.high_watermark > base.log_end) return true;
  const std::int32_t expected = reported_epoch_before(base, base.log_end);
  const std::int32_t found = reported_epoch_before(log, base.log_end);
  return found == expected || found < 0 || expected < 0;
}

}  // namespace

const ReportedLog* most_complete_log(std::span<const ReportedLog> logs, NodeId last_leader) {
  const auto found = std::ranges::find(logs, last_leader, &ReportedLog::replica);
  const ReportedLog* const last = found == logs.end() ? nullptr : &*found;
  // It knows what it has lost. As the leader, it copies that from its peers, or stays offline until the loss is accepted.
  if (last != nullptr && last->log->log_end < 0) return last;
  const ReportedLog* best = last;
  for (const ReportedLog& one : logs) {
    if (one.log->is_damaged || one.log->log_end < 0 || (last != nullptr && !continues_log(*one.log, *last->log))) continue;
    if (best == nullptr || log_rank(*one.log) > log_rank(*best->log)) best = &one;
  }
  return best;
}

}  // namespace squall::raft
