// The offsets and leader epochs of the records in a log. Two logs that have the same epoch at an offset are equal up to that
// offset (KIP-101), so a prefix of a log is identified by its end and its last epoch.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "raft/quorum/types.h"

namespace squall::scenarios {

using LogPrefix = raft::OffsetAndEpoch;

struct BatchHeader {
  Offset base;
  Offset end;
  LeaderEpoch epoch;
  std::uint32_t crc = 0;
  bool is_transactional = false;  // markers are, too
};

struct LogShape {
  struct Run {
    LeaderEpoch epoch;
    Offset base;
  };

  Offset start{0};  // earlier records were deleted on purpose
  Offset end{0};
  // Ascending; the first may begin below `start`. Where compaction has removed the records between two epochs, the run has
  // `no_epoch`.
  std::vector<Run> runs{};

  // `no_epoch` if the record before `offset` is unknown.
  [[nodiscard]] LeaderEpoch epoch_before(Offset offset) const {
    if (offset > end) return no_epoch;
    for (auto run = runs.rbegin(); run != runs.rend(); ++run) {
      if (run->base < offset) return run->epoch;
    }
    return no_epoch;
  }
  [[nodiscard]] LogPrefix prefix(Offset offset) const { return {offset > start ? epoch_before(offset) : no_epoch, offset}; }
  [[nodiscard]] LogPrefix whole() const { return prefix(end); }
  // A log counts as having what it deleted on purpose.
  [[nodiscard]] bool has(LogPrefix wanted) const {
    if (wanted.offset > end) return false;
    if (wanted.offset <= start || wanted.epoch == no_epoch) return true;
    const LeaderEpoch epoch = epoch_before(wanted.offset);
    return epoch == wanted.epoch || (epoch == no_epoch && !runs.empty() && runs.front().base < wanted.offset);
  }

  // `has` accepts any prefix that ends in a compaction gap. A later record of an earlier epoch rules the prefix out.
  [[nodiscard]] bool contradicts(LogPrefix wanted) const {
    return std::ranges::any_of(
        runs, [&](const Run& run) { return run.base >= wanted.offset && run.epoch != no_epoch && run.epoch < wanted.epoch; });
  }

  void append(const BatchHeader& batch) {
    if (runs.empty() || runs.back().epoch != batch.epoch) {
      skip_to(batch.base);
      runs.push_back({batch.epoch, batch.base});
    }
    end = batch.end;
  }
  // Compaction has removed the records from the end up to `offset`.
  void skip_to(Offset offset) {
    if (offset <= end) return;
    if (runs.empty() || runs.back().epoch != no_epoch) runs.push_back({no_epoch, end});
    end = offset;
  }
  void truncate(Offset offset) {
    end = std::min(end, offset);
    start = std::min(start, end);
    while (!runs.empty() && runs.back().base >= end) runs.pop_back();
  }
};

}  // namespace squall::scenarios
