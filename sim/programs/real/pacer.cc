#include "sim/programs/real/pacer.h"

#include <algorithm>

namespace squall::supervisor {

bool Pacer::note_lag(HostTime host, Instant due) {
  const Duration lag = virtual_time(host) - due;
  lag_max_ = std::max(lag_max_, lag);
  if (lag <= lag_limit) return false;
  slipped_ += lag;
  return true;
}

}  // namespace squall::supervisor
