// alarm, setitimer, POSIX timers and timerfd, on the virtual clock. A timer on a CPU clock never expires.
#pragma once

#include <vector>

#include "sim/programs/virtual/call_table.h"

namespace squall::supervisor {

[[nodiscard]] std::vector<HandledCalls> timer_calls();
void fire_timers(Machine& machine);
[[nodiscard]] Instant next_timer(const Machine& machine);

}  // namespace squall::supervisor
