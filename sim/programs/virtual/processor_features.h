// Hides the processor's random number instructions, which no seed controls. Programs then ask the kernel instead.
// It needs a processor or a hypervisor that can trap CPUID, and does nothing on others.
#pragma once

#include <string_view>

#include "sim/programs/virtual/process.h"

namespace squall::supervisor {

// For a thread that has just returned from execve.
void trap_feature_queries(Tracee& tracee, std::string_view executable);
// Returns whether the stop was such a query. It takes no virtual time, so a run is otherwise the same without the trap.
[[nodiscard]] bool answer_feature_query(Thread& thread, TraceStop stop);

}  // namespace squall::supervisor
