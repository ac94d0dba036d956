// Runs a thread to its next system call, or stops it earlier so that other threads can run.
#pragma once

#include <cstddef>

#include "sim/programs/virtual/process.h"

namespace squall::supervisor {

// The virtual time that a long computation takes after each stop `computing`, and about the CPU time between two of them.
inline constexpr Duration computation_slice = std::chrono::milliseconds{100};

// Returns `spinning` in a proven loop (spin_loop.h), which is repeatable. After `cpu_max` in any other code it returns
// `computing`, which is not.
[[nodiscard]] TraceStop run_until_preempted(Thread& thread, Duration cpu_max);
// Returns `interrupted` after about that many instructions, or any stop that comes first. This is repeatable.
[[nodiscard]] TraceStop run_instructions(Thread& thread, std::size_t count, Duration cpu_max);

}  // namespace squall::supervisor
