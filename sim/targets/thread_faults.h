// Injects `fiber_delay` and `slow_cpu` into an unmodified program, which may be an application or a server.
#pragma once

#include <functional>
#include <string>

#include "sim/programs/thread_faults.h"
#include "sim/targets/fault_injector.h"

namespace squall::scenarios {

[[nodiscard]] inline bool is_thread_fault(FaultKind kind) {
  return kind == FaultKind::fiber_delay || kind == FaultKind::slow_cpu;
}

// The fault stays in `faults` until it is undone, so it also applies to a restarted program.
[[nodiscard]] AppliedFault inject_thread_fault(const FaultSpec& spec, Random& random, const std::string& node, FaultId id,
                                               supervisor::ThreadFaults& faults,
                                               std::function<void(const supervisor::DelayedThread&)> on_effect);

}  // namespace squall::scenarios
