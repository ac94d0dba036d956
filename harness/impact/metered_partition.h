// The impact accounts of one partition that a workload writes or reads.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "harness/impact/record_ledger.h"

namespace squall::scenarios {

// When the leader's high watermark passed each offset.
class CommitTimes {
 public:
  void advance(std::int64_t high_watermark, Instant now) {
    if (high_watermark > end()) steps_.push_back({high_watermark, now});
  }

  // A new leader's log ends at `offset`.
  void truncate(std::int64_t offset) {
    const auto first = std::ranges::lower_bound(steps_, offset, {}, &Step::end);
    if (first == steps_.end()) return;
    first->end = offset;
    steps_.erase(first + 1, steps_.end());
  }

  [[nodiscard]] std::int64_t end() const { return steps_.empty() ? 0 : steps_.back().end; }
  [[nodiscard]] Lag lag_of(std::int64_t position, Instant now) const {
    if (position >= end()) return {};
    return {end() - position, now - std::ranges::upper_bound(steps_, position, {}, &Step::end)->at};
  }

 private:
  struct Step {
    std::int64_t end;
    Instant at;
  };

  std::vector<Step> steps_;  // ascending
};

struct MeteredPartition {
  std::string topic;
  std::int32_t index = 0;
  std::string name;  // "orders/0"
  RecordLedger ledger{};
  CommitTimes commits{};
  std::string topic_id{};
  std::int64_t leader_epoch = -1;
  std::vector<std::int32_t> isr{};  // as last written to the journal
  std::int64_t log_start = 0;       // the highest of any replica
  std::int64_t acked_end = 0;       // after the latest acknowledged record that was not truncated
  Load load{};
  Lag lag{};  // the highest of any consumer
  OutageLog read_outages{};
  // Only on a target without server events:
  NodeId polled_leader = no_node;
  std::vector<LeaderChange> polled_elections{};
  std::int64_t acked_in_epoch = -1;  // `leader_epoch` at the last acknowledgement by `polled_leader`

  [[nodiscard]] NodeId leader() const { return ledger.leader() == no_node ? polled_leader : ledger.leader(); }
};

}  // namespace squall::scenarios
