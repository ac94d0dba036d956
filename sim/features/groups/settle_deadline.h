// The time by which consumer groups must be stable after the heal.
#pragma once

#include <algorithm>

#include "core/base/time.h"

namespace squall::scenarios {

// Some events after the heal renew the sessions of dead members, so the wait for their expiry starts again.
// Invariant: the number of restarts is limited, so a group that rebalances or moves forever still misses the deadline.
class SettleDeadline {
 public:
  // A failover and a preferred election, plus one rebalance each for a late join, a changed subscription, new partitions and
  // a cooperative revocation.
  static constexpr int restarts_max = 6;

  SettleDeadline() = default;
  explicit SettleDeadline(Instant at) : at_{at} {}

  [[nodiscard]] Instant at() const { return at_; }
  [[nodiscard]] int restarts() const { return restarts_; }

  void postpone(Duration time) { at_ += time; }
  // Never shortens the wait.
  void restart(Instant now, Duration bound) {
    if (restarts_ == restarts_max) return;
    ++restarts_;
    at_ = std::max(at_, now + bound);
  }

 private:
  Instant at_ = end_of_time;
  int restarts_ = 0;
};

}  // namespace squall::scenarios
