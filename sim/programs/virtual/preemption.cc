#include "sim/programs/virtual/preemption.h"

#include <algorithm>
#include <utility>

#include "sim/programs/virtual/watchdog.h"

namespace squall::supervisor {
namespace {

// All programs share the data of the vDSO, so a thread must not rest there.
bool is_in_vdso(const Thread& thread) {
  constexpr Word code_bytes = 4096;
  return thread.tracee.registers().rip - thread.process.vdso < code_bytes;
}

// A step costs some microseconds, so the search takes a small share of the time that the thread has used.
std::size_t search_steps_after(Duration cpu_time) {
  return static_cast<std::size_t>(std::clamp<std::int64_t>(cpu_time / std::chrono::microseconds{50}, 2'048, 65'536));
}

}  // namespace

TraceStop run_until_preempted(Thread& thread, Duration cpu_max) {
  using enum TraceStop::Kind;
  Tracee& tracee = thread.tracee;
  Process& process = thread.process;
  if (!thread.spin_loop.empty()) {
    SingleSteps steps{tracee};
    if (repeats_spin_loop(tracee, steps, thread.spin_loop)) return {spinning};
    thread.spin_loop.clear();
    if (const std::optional<TraceStop> other = steps.other_stop()) return *other;
  }
  if (process.has_computed_long) cpu_max = computation_slice;
  Duration used{};
  for (Duration next = process.proven_loops.empty() ? computation_slice : Watchdog::interval;;) {
    const TraceStop stop = tracee.resume(std::exchange(thread.signal, 0), next);
    if (stop.kind != interrupted) return stop;
    used += next;
    SingleSteps steps{tracee};
    thread.spin_loop = find_spin_loop(tracee, steps, search_steps_after(used), process.proven_loops);
    if (!thread.spin_loop.empty()) return {spinning};
    if (const std::optional<TraceStop> other = steps.other_stop()) return *other;
    if (used >= cpu_max && !is_in_vdso(thread)) break;
    next = std::max<Duration>(Watchdog::interval, std::min(used, cpu_max - used));
  }
  process.has_computed_long = true;
  return {computing};
}

TraceStop run_instructions(Thread& thread, std::size_t count, Duration cpu_max) {
  const bool can_step =
      thread.tracee.can_step() && thread.signal == 0 && !thread.process.has_pending_signals && thread.spin_loop.empty();
  if (can_step) {
    SingleSteps steps{thread.tracee};
    std::size_t done = 0;
    while ((done < count || is_in_vdso(thread)) && steps.step()) ++done;
    if (const std::optional<TraceStop> other = steps.other_stop()) return *other;
    if (done > 0 && !is_in_vdso(thread)) return {TraceStop::Kind::interrupted};
  }
  return run_until_preempted(thread, cpu_max);
}

}  // namespace squall::supervisor
