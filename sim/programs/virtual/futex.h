// Futexes. The supervisor keeps the wait queues, because no thread waits in the kernel.
#pragma once

#include <vector>

#include "sim/programs/virtual/call_table.h"

namespace squall::supervisor {

[[nodiscard]] std::vector<HandledCalls> futex_calls();
// Wakes up to `count` threads in the order in which they began to wait, and returns how many.
int wake_futex(Machine& machine, const FutexKey& key, int count, std::uint32_t bits = UINT32_MAX);
// After an exit, the kernel has marked the robust mutexes that the thread held. This wakes their waiters.
void recheck_futexes(Machine& machine);

}  // namespace squall::supervisor
