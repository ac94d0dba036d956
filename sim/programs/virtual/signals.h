// Signals. The kernel queues and delivers them; the supervisor ends the waits that they interrupt.
#pragma once

#include <vector>

#include "sim/programs/virtual/call_table.h"

namespace squall::supervisor {

[[nodiscard]] std::vector<HandledCalls> signal_calls();
// Wakes the threads that pending signals are for, and returns one that should run next, if any.
[[nodiscard]] Thread* route_signals(Machine& machine);
// Whether a handler will run, or the process will end, as soon as the thread resumes.
[[nodiscard]] bool has_due_signal(const Thread& thread);
[[nodiscard]] bool stops_process(const Thread& thread, int number);
// A fault while SIGSEGV is blocked makes the kernel unblock it and remove its handler. This undoes both.
void restore_fault_handler(Thread& thread);
[[nodiscard]] CallState read_signal_descriptor(Call& call, const DescriptorPointer& descriptor);

}  // namespace squall::supervisor
