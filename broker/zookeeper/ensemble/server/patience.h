// A clock for what others owe: silence, expiry. Where a server was itself not there — stopped, swapped out, collecting garbage
// — it cannot tell who was silent, so of such a gap at most `step_max` counts. What has come meanwhile is heard before anybody
// is given up.
#pragma once

#include <algorithm>

#include "core/base/time.h"

namespace squall::zookeeper {

class Patience {
 public:
  explicit Patience(Duration step_max) : step_max_{step_max} {}

  // The time on this clock when the world's shows `now`.
  Instant advance(Instant now) {
    if (last_ != Instant::min()) own_ += std::clamp(now - last_, Duration::zero(), step_max_);
    last_ = std::max(last_, now);
    return own_;
  }
  // When the world's clock shows that this one has come to `deadline`, or earlier: it must be asked at least every `step_max`.
  [[nodiscard]] Instant real(Instant deadline) const {
    return last_ + std::clamp(deadline - own_, Duration::zero(), step_max_ / 2);
  }

 private:
  Duration step_max_;
  Instant last_ = Instant::min();
  Instant own_{};
};

}  // namespace squall::zookeeper
