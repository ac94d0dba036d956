// Maps the host's monotonic clock to virtual time.
#pragma once

#include <chrono>

#include "core/base/time.h"

namespace squall::supervisor {

class Pacer {
 public:
  using HostTime = std::chrono::steady_clock::time_point;

  // A simulation that is further behind does not catch up: racing ahead would expire the sessions of healthy clients.
  static constexpr Duration lag_limit = std::chrono::milliseconds{500};

  Pacer() = default;
  Pacer(HostTime host, Instant virtual_time) : host_origin_{host}, virtual_origin_{virtual_time} {}

  [[nodiscard]] Instant virtual_time(HostTime host) const { return virtual_origin_ + (host - host_origin_) - slipped_; }
  // The simulation is about to run up to `due`. Returns true if it is too late, and virtual time has slipped.
  bool note_lag(HostTime host, Instant due);

  [[nodiscard]] Duration lag_max() const { return lag_max_; }
  // The wall-clock time that virtual time has lost for good.
  [[nodiscard]] Duration slipped() const { return slipped_; }

 private:
  HostTime host_origin_;
  Instant virtual_origin_{};
  Duration lag_max_{};
  Duration slipped_{};
};

}  // namespace squall::supervisor
