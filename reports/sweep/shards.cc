#include "reports/sweep/shards.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <span>
#include <utility>

#include "core/base/plural.h"
#include "core/base/text.h"

namespace squall::reports {
namespace {

std::string stop_text(const ShardProgress& shard) {
  const std::string after = fmt::format(" after {} of {}", shard.done, counted(shard.planned, "run"));
  if (shard.state == "running") return "killed or still running" + after;
  if (shard.state == "budget") return "stopped by --budget" + after;
  if (shard.state == "failures") return "stopped by --failures" + after;
  if (shard.state == "interrupted") return "interrupted" + after;
  return "stopped" + after + ", because a run was killed or could not be started or stored";
}

// Uses ranges, because the shard count can be any number.
std::vector<std::string> missing_ranges(std::span<const StoredShard> present) {
  std::vector<std::string> ranges;
  std::uint64_t previous = 0;
  const auto missing_up_to = [&](std::uint64_t last) {
    if (last > previous)
      ranges.push_back(last == previous + 1 ? std::to_string(last) : fmt::format("{}..{}", previous + 1, last));
  };
  for (const StoredShard& one : present) {
    missing_up_to(one.progress.index - 1);
    previous = one.progress.index;
  }
  missing_up_to(present.front().progress.count);
  return ranges;
}

SweepStatus status_of(std::span<const StoredShard> present) {
  const std::uint64_t count = present.front().progress.count;
  SweepStatus status;
  if (const auto missing = missing_ranges(present); !missing.empty()) {
    status.problems.push_back(
        fmt::format("missing: shard{} {} of {}", count - present.size() == 1 ? "" : "s", fmt::join(missing, ", "), count));
  }
  std::size_t finished = 0;
  std::size_t empty = 0;
  for (const StoredShard& one : present) {
    const ShardProgress& shard = one.progress;
    if (shard.planned == 0) ++empty;
    if (shard.done >= shard.planned) {
      ++finished;
      continue;
    }
    status.problems.push_back((count == 1 ? "" : fmt::format("shard {} of {}: ", shard.index, count)) + stop_text(shard));
  }
  status.summary = printable(fmt::format("{} (binary digest {})", present.front().progress.description, present.front().build));
  if (count > 1) status.summary += fmt::format(": {} of {} shards finished", finished, count);
  if (empty > 0) status.summary += fmt::format(", {} of them with no runs assigned", empty);
  return status;
}

}  // namespace

std::vector<SweepStatus> sweep_statuses(const std::vector<StoredShard>& shards) {
  std::vector<SweepStatus> statuses;
  for (auto first = shards.begin(); first != shards.end();) {
    const auto end = std::find_if(first, shards.end(), [&](const StoredShard& one) {
      return one.program != first->program || one.progress.sweep != first->progress.sweep ||
             one.progress.count != first->progress.count;
    });
    SweepStatus status = status_of({first, end});
    if (first->progress.count > 1 || !status.problems.empty()) statuses.push_back(std::move(status));
    first = end;
  }
  return statuses;
}

}  // namespace squall::reports
