// The kubelet's rules for restarts and liveness probes, which servers and applications share.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "core/base/time.h"
#include "sim/scenario/language/kubernetes_spec.h"

namespace squall::scenarios {

// CrashLoopBackOff. A new pod starts with a new object.
class RestartBackoff {
 public:
  // The delay before the restart of a container that has run for `uptime`.
  [[nodiscard]] Duration next(Duration uptime) {
    if (uptime >= reset_after) next_ = {};
    return std::exchange(next_, std::clamp(2 * next_, first, longest));
  }

  static constexpr Duration first = std::chrono::seconds{10};
  static constexpr Duration longest = std::chrono::minutes{5};
  static constexpr Duration reset_after = std::chrono::minutes{10};

 private:
  Duration next_{};  // the first restart is immediate
};

// The results of one container's liveness probes.
class ProbeResults {
 public:
  // Returns whether the container is to be stopped. `uptime` is that at the start of the probe.
  [[nodiscard]] bool add(const ProbeSpec& spec, bool has_passed, Duration uptime) {
    passes_ = has_passed ? passes_ + 1 : 0;
    has_ever_passed_ = has_ever_passed_ || has_passed;
    failures_ = has_passed || (!has_ever_passed_ && uptime < spec.startup) ? 0 : failures_ + 1;
    return failures_ >= spec.failures;
  }

  // Both count the latest results in a row.
  [[nodiscard]] std::int64_t passes() const { return passes_; }
  [[nodiscard]] std::int64_t failures() const { return failures_; }
  [[nodiscard]] bool has_ever_passed() const { return has_ever_passed_; }

 private:
  std::int64_t passes_ = 0;
  std::int64_t failures_ = 0;
  bool has_ever_passed_ = false;
};

}  // namespace squall::scenarios
