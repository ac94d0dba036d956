#include "sim/programs/virtual/preemption.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "core/base/random.h"
#include "sim/programs/virtual/processor_features.h"
#include "sim/programs/virtual/watchdog.h"

namespace squall::supervisor {
namespace {

// All programs share the data of the vDSO, and the instructions just before a system call may be patched (fast_calls.h).
bool can_rest_here(const Thread& thread) {
  constexpr Word vdso_code_bytes = 4096;
  const Word address = thread.tracee.registers().rip;
  const auto code = thread.tracee.get<std::array<char, 24>>(address + 1);
  return address - thread.process.vdso >= vdso_code_bytes && !std::string_view{code.data(), code.size()}.contains("\x0F\x05");
}

// A step costs some microseconds, so the search takes a small share of the time that the thread has used.
std::size_t search_steps_after(Duration cpu_time) {
  return static_cast<std::size_t>(std::clamp<std::int64_t>(cpu_time / std::chrono::microseconds{50}, 2'048, 65'536));
}

// The loop may take and release a lock that another thread needs. So the thread rests at another place each time.
TraceStop rest_in_loop(Thread& thread, SingleSteps& steps) {
  SpinLoop& loop = thread.spin_loop;
  const auto place = loop.begin() + static_cast<std::ptrdiff_t>(Random{++thread.rests_in_loops}.below(loop.size()));
  if (repeats_spin_loop(thread.tracee, steps, {loop.begin(), place})) {
    std::ranges::rotate(loop, place);
  } else {
    loop.clear();
  }
  return steps.other_stop().value_or(TraceStop{TraceStop::Kind::spinning});
}

}  // namespace

TraceStop run_until_preempted(Thread& thread, Duration cpu_max) {
  using enum TraceStop::Kind;
  Tracee& tracee = thread.tracee;
  Process& process = thread.process;
  if (!thread.spin_loop.empty()) {
    SingleSteps steps{tracee};
    if (repeats_spin_loop(tracee, steps, thread.spin_loop)) return rest_in_loop(thread, steps);
    thread.spin_loop.clear();
    thread.computes_since.reset();
    if (const std::optional<TraceStop> other = steps.other_stop()) return *other;
  }
  Duration used{};
  // Each one restarts the measurement of CPU time, and this many take about a slice.
  constexpr int feature_queries_max = 10'000;
  int feature_queries = 0;
  // A search for a loop costs 25 ms. So the early looks start one only in code that has spun before.
  int early_looks = thread.rests_in_loops == 0 ? 0 : 2;
  for (Duration next = std::min(computation_slice, cpu_max);;) {
    const TraceStop stop = tracee.resume(std::exchange(thread.signal, 0), early_looks > 0 ? Duration{} : next);
    if (answer_feature_query(thread, stop)) {
      if (++feature_queries == feature_queries_max) return {computing};
      continue;
    }
    if (stop.kind != interrupted) return stop;
    if (early_looks == 0) {
      used += next;
    } else if (--early_looks; !process.proven_loops.addresses.contains(tracee.registers().rip)) {
      continue;
    }
    SingleSteps steps{tracee};
    thread.spin_loop = find_spin_loop(tracee, steps, search_steps_after(used), process.proven_loops);
    if (!thread.spin_loop.empty()) return rest_in_loop(thread, steps);
    if (const std::optional<TraceStop> other = steps.other_stop()) return *other;
    if (used >= cpu_max && can_rest_here(thread)) return {computing};
    next = std::max<Duration>(Watchdog::interval, std::min(used, cpu_max - used));
  }
}

TraceStop run_instructions(Thread& thread, std::size_t count, Duration cpu_max) {
  constexpr std::size_t extra_max = 256;
  const bool can_step =
      thread.tracee.can_step() && thread.signal == 0 && !thread.process.has_pending_signals && thread.spin_loop.empty();
  if (can_step) {
    SingleSteps steps{thread.tracee};
    std::size_t done = 0;
    while ((done < count || (done < count + extra_max && !can_rest_here(thread))) && steps.step()) ++done;
    if (const std::optional<TraceStop> other = steps.other_stop()) return *other;
    if (done > 0 && can_rest_here(thread)) return {TraceStop::Kind::interrupted};
  }
  return run_until_preempted(thread, cpu_max);
}

}  // namespace squall::supervisor
