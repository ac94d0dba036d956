// When the leader's high watermark passed each offset of one partition.
//
// Memory grows with the logarithm of the lag time: old steps are merged, which overstates an age by at most 1%.
#pragma once

#include <algorithm>
#include <vector>

#include "sim/verdict/impact/impact.h"

namespace squall::scenarios {

class CommitTimes {
 public:
  void advance(std::int64_t high_watermark, Instant now) {
    if (high_watermark <= end()) return;
    if (steps_.size() >= merge_at_) merge_old_steps(now);
    steps_.push_back({high_watermark, now});
  }

  // A new leader's log ends at `offset`.
  void truncate(std::int64_t offset) {
    const auto first = std::ranges::lower_bound(steps_, offset, {}, &Step::end);
    if (first == steps_.end()) return;
    first->end = offset;
    steps_.erase(first + 1, steps_.end());
  }

  // Every consumer has passed `offset`. Lower offsets get the time of the last of them.
  void forget_below(std::int64_t offset) {
    const auto needed = std::ranges::upper_bound(steps_, offset, {}, &Step::end);
    if (needed != steps_.begin()) steps_.erase(steps_.begin(), needed - 1);
  }

  [[nodiscard]] std::int64_t end() const { return steps_.empty() ? 0 : steps_.back().end; }
  [[nodiscard]] std::size_t size() const { return steps_.size(); }
  [[nodiscard]] Lag lag_of(std::int64_t position, Instant now) const {
    if (position >= end()) return {};
    return {end() - position, now - std::ranges::upper_bound(steps_, position, {}, &Step::end)->at};
  }

 private:
  struct Step {
    std::int64_t end;
    Instant at;
  };
  static constexpr std::size_t exact_steps_max = 2'048;

  // A step may be the result of an earlier merge, so only its successor bounds the times that it covers.
  void merge_old_steps(Instant now) {
    std::size_t kept = 0;
    for (std::size_t at = 1; at < steps_.size(); ++at) {
      const Instant until = at + 1 < steps_.size() ? steps_[at + 1].at : now;
      if (until - steps_[kept].at <= (now - until) / 100) {
        steps_[kept].end = steps_[at].end;
      } else {
        steps_[++kept] = steps_[at];
      }
    }
    steps_.resize(kept + 1);
    merge_at_ = std::max(exact_steps_max, steps_.size() + steps_.size() / 4);
  }

  std::vector<Step> steps_;  // ascending
  std::size_t merge_at_ = exact_steps_max;
};

}  // namespace squall::scenarios
