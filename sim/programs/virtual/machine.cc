#include "sim/programs/virtual/machine.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <csignal>
#include <ranges>
#include <utility>

#include "core/base/assert.h"
#include "sim/programs/gaps.h"
#include "sim/programs/stacks.h"
#include "sim/programs/virtual/call_table.h"
#include "sim/programs/virtual/isolation/isolation.h"
#include "sim/programs/virtual/preemption.h"
#include "sim/programs/virtual/signals.h"
#include "sim/programs/virtual/timers.h"
#include "sim/programs/virtual/watchdog.h"

namespace squall::supervisor {
namespace {

constexpr Duration turn_max = std::chrono::microseconds{200};
// For a thread that polls with other calls than poll, and for threads that keep waking each other.
constexpr Duration busy_call_time = std::chrono::microseconds{200};

// Returns false if the thread is not at RDTSC or RDTSCP. The counter runs at 2 GHz.
bool emulate_time_stamp_counter(Tracee& tracee, Instant now) {
  user_regs_struct registers = tracee.registers();
  const auto code = tracee.get<std::array<std::uint8_t, 3>>(registers.rip);
  const bool with_core = code == std::array<std::uint8_t, 3>{0x0F, 0x01, 0xF9};
  if (!with_core && (code[0] != 0x0F || code[1] != 0x31)) return false;
  const auto cycles = 2 * static_cast<Word>((now.time_since_epoch() + uptime_at_start).count());
  registers.rax = cycles & UINT32_MAX;
  registers.rdx = cycles >> 32U;
  if (with_core) registers.rcx = 0;
  registers.rip += with_core ? 3 : 2;
  tracee.set_registers(registers);
  return true;
}

}  // namespace

TurnResult Machine::run(Instant start) {
  const Watchdog::Scope watched;
  computation.note_rest(start - now);
  now = std::max(now, start);
  turn_end_ = now + turn_max;
  just_opened.reset();
  shared.clock_page->monotonic_offset = uptime_at_start;
  shared.clock_page->wall_offset = wall_offset();
  while (!is_turn_over()) {
    if (!timers.empty()) fire_timers(*this);
    if (signals_changed) {
      end_killed_processes();
      signals_changed = false;
      // The first thread to run takes a signal for its process.
      if (Thread* const receiver = route_signals(*this)) current_ = receiver;
      if (turn.exit) break;
    }
    if (current_ == nullptr) current_ = choose_thread();
    if (current_ == nullptr) break;
    if (!step(*current_)) current_ = nullptr;
    turn.may_wake_others = turn.may_wake_others || descriptors_changed;
  }
  descriptors_changed = descriptors_changed || current_ != nullptr || signals_changed || depends_on_others ||
                        std::ranges::any_of(threads, [this](const auto& thread) { return may_miss_event(*thread); });
  if (std::exchange(closed_sockets, false)) sockets.remove_closed();
  return std::exchange(turn, {});
}

bool Machine::is_turn_over() const {
  return now >= turn_end_ || turn.exit || turn.is_aborted || turn.used_host_sockets || turn.sent_signal ||
         !turn.notifications.empty();
}

// Not every call that makes a descriptor ready says so, and epoll_ctl is not even traced.
bool Machine::may_miss_event(const Thread& thread) const {
  return std::ranges::any_of(thread.watched, [&](const auto& one) {
    return thread.watched_at < (one.first->is_epoll ? resumptions_ : last_active_resumption_);
  });
}

Instant Machine::next_turn() {
  if (current_ != nullptr || signals_changed) return now;
  poll_waiting_threads();
  Instant next = next_timer(*this);
  for (const auto& thread : threads) next = std::min(next, thread->wait == WaitKind::none ? now : thread->wake_at);
  return std::max(next, now);
}

void Machine::poll_waiting_threads() {
  if (!std::exchange(descriptors_changed, false)) return;
  polled_.clear();
  for (const auto& thread : threads) {
    if (!thread->watched.empty()) thread->watched_at = resumptions_;
    for (const auto& [watched, events] : thread->watched) polled_.push_back({watched->copy.get(), events, 0});
  }
  if (polled_.empty() || poll(polled_.data(), polled_.size(), 0) <= 0) return;
  auto next = polled_.begin();
  for (const auto& thread : threads) {
    const auto first = std::exchange(next, next + std::ssize(thread->watched));
    if (std::any_of(first, next, [](const pollfd& one) { return one.revents != 0; })) thread->wake();
  }
}

Thread* Machine::choose_thread() {
  poll_waiting_threads();
  runnable_.clear();
  for (const auto& thread : threads) {
    if (thread->wake_at <= now) thread->wake();
    if (thread->wait == WaitKind::none) runnable_.push_back(thread.get());
  }
  if (!runnable_.empty()) return runnable_[schedule.below(runnable_.size())];
  const auto is_slowed_for_its_waits = [this](const auto& thread) {
    return thread->wait == WaitKind::busy && thread->waits_since_idle > shared.options.busy_limits.waits;
  };
  if (std::ranges::none_of(threads, is_slowed_for_its_waits)) {
    for (const auto& thread : threads) thread->waits_since_idle = 0;
  }
  return nullptr;
}

// Returns whether the call takes virtual time.
bool Machine::run_pending_call(Thread& thread) {
  Call call{*this, thread};
  const CallState state = handle_call(call);
  SQUALL_ASSERT((state == CallState::waiting) == (thread.wait != WaitKind::none), "only a blocked call waits");
  if (!call.is_poll && !call.is_free) thread.polling.end_series();
  if (!call.is_poll && !call.is_free && call.number != SYS_futex) computation.note_other_work();
  if (!call.is_any(SYS_futex, SYS_poll, SYS_epoll_wait, SYS_epoll_pwait, SYS_nanosleep, SYS_clock_nanosleep))
    last_active_resumption_ = resumptions_ + 1;
  if (state == CallState::waiting) {
    thread.watched_at = resumptions_;
    if (!std::exchange(call.pending.is_repeated, true)) call.pending.waits_since = now;
    thread.calls_without_wait = 0;
    // The slowdown must end, or it could keep a program with real work from ever being idle.
    if (++thread.waits_since_idle > 2 * shared.options.busy_limits.waits) thread.waits_since_idle = 0;
    signals_changed = signals_changed || thread.process.has_pending_signals;
  } else {
    if (call.pending.waits_since) thread.polling.note_rest(now - *call.pending.waits_since);
    if (call.pending.descriptor.use_count() == 1) note_close();
    thread.call.reset();
  }
  return !call.is_free;
}

// The stub may answer a call only if neither `step` nor `run` would do anything else before it.
void Machine::permit_fast_calls(const Thread& thread, bool is_draw_due) {
  constexpr std::int32_t draws_max = 8;
  FastCalls& calls = shared.clock_page->calls;
  const BusyLimits& limits = shared.options.busy_limits;
  calls.count = 0;
  calls.until = {};
  if (!thread.process.is_patched || delays_.is_active() || is_turn_over() || signals_changed || now < thread.segment_arrives ||
      thread.calls_without_wait + FastCalls::calls_max > limits.calls || thread.waits_since_idle > limits.waits ||
      !describe_for_stub(*this, thread, calls))
    return;
  calls.until = std::min(turn_end_, next_timer(*this));
  calls.is_draw_due = is_draw_due ? 1 : 0;
  calls.draws_left = 0;
  for (Random ahead = schedule; calls.draws_left < draws_max && !ahead.chance(1, switch_one_in_);) ++calls.draws_left;
}

// `takes_time` is about the thread's latest call, which may be one of the stub's afterwards.
TraceStop Machine::resume(Thread& thread, bool& takes_time) {
  ClockPage& page = *shared.clock_page;
  page.now = takes_time ? now + call_time : now;
  page.reads_left = takes_time ? clock_reads_per_call : clock_reads_left_;
  permit_fast_calls(thread, takes_time);
  ++resumptions_;
  const Duration longest = shared.options.spin_limit;
  const Duration cpu_max =
      shared.options.preemptions->begin_step(thread.process.has_computed_long ? computation_slice : longest, longest);
  const TraceStop stop = thread.delay.instructions > 0 ? run_instructions(thread, thread.delay.instructions, cpu_max)
                                                       : run_until_preempted(thread, cpu_max);
  const auto logged = std::span{page.calls.log}.first(std::min(page.calls.count, FastCalls::calls_max));
  for (const FastCalls::Entry& entry : logged) {
    ++thread.calls_without_wait;
    thread.computes_since.reset();
    if (takes_time) std::ignore = schedule.chance(1, switch_one_in_);
    takes_time = apply_fast_call(*this, thread, entry);
  }
  const Duration used =
      std::clamp(page.now - now, Duration{}, clock_read_time * (clock_reads_per_call + 1) * (std::ssize(logged) + 1));
  now += used;
  thread.cpu_time += used;
  cpu_time += used;
  clock_reads_left_ = page.reads_left;
  thread.polling.note_readings(static_cast<std::uint32_t>(clock_reads_per_call - page.reads_left));
  return stop;
}

// Runs the thread to its next stop. Returns whether it keeps its turn.
bool Machine::step(Thread& thread) {
  SQUALL_ASSERT(thread.wait == WaitKind::none, "a waiting thread does not run");
  if (delays_.holds(thread, now)) return false;
  if (std::exchange(last_thread_, thread.tracee.id()) != thread.tracee.id()) thread.polling.note_event();
  const bool had_call = thread.call.has_value();
  bool takes_time = !had_call || run_pending_call(thread);
  if (thread.call || turn.is_aborted) return false;
  // It must not take a signal that it has just sent to its process before the signal is routed.
  if (had_call && signals_changed && !thread.tracee.is_at_entry()) return true;
  const TraceStop stop = resume(thread, takes_time);
  switch (stop.kind) {
    case TraceStop::Kind::call:
      thread.call.emplace();
      thread.computes_since.reset();
      break;
    case TraceStop::Kind::signal: handle_signal_stop(thread, stop.value); break;
    case TraceStop::Kind::cloned: add_child(thread, stop.value); return false;
    case TraceStop::Kind::exiting: end_thread(thread); return false;
    case TraceStop::Kind::interrupted: return false;  // its delay begins
    case TraceStop::Kind::computing:
    case TraceStop::Kind::spinning: handle_preemption(thread, stop.kind); return false;
    default: report_blocked(thread); return false;
  }
  if (const long next = thread.tracee.call_number(); now < thread.segment_arrives && thread.call && next != SYS_write &&
                                                     next != SYS_writev && next != SYS_sendto && next != SYS_sendmsg) {
    thread.wait = WaitKind::busy;
    thread.wake_at = thread.segment_arrives;
    return false;
  }
  const BusyLimits& limits = shared.options.busy_limits;
  if (++thread.calls_without_wait > limits.calls || thread.waits_since_idle > limits.waits) {
    touch_gap<"virtual-time-busy-wait">();
    thread.wait = WaitKind::busy;
    thread.wake_at = now + busy_call_time;
    return false;
  }
  return !takes_time || !schedule.chance(1, switch_one_in_);
}

void Machine::handle_signal_stop(Thread& thread, int number) {
  if (number == SIGSEGV && emulate_time_stamp_counter(thread.tracee, now)) return restore_fault_handler(thread);
  if (stops_process(thread, number)) {
    return report({Problem::Kind::unsupported_call, "it got a signal that stops a process, which was ignored",
                   "use a `pause` fault, or --time real"});
  }
  thread.tracee.set_signal_info(shown_signal(shared.ids, thread.tracee.signal_info()));
  thread.signal = number;
}

void Machine::handle_preemption(Thread& thread, TraceStop::Kind kind) {
  using namespace std::chrono_literals;
  constexpr Duration endless_after = 10s;
  constexpr std::size_t frames_max = 6;
  const bool is_spinning = kind == TraceStop::Kind::spinning;
  if (!is_spinning) {
    touch_gap<"virtual-time-computation">();
    shared.options.preemptions->note_preemption();
    thread.process.has_computed_long = true;
  }
  const Duration time = now - thread.computes_since.emplace(thread.computes_since.value_or(now));
  // A spinning thread notices a change at most an eighth of its wait late.
  thread.wait = WaitKind::busy;
  // After a minute a computation is taken for an endless loop, which would otherwise cost as much CPU time as the run lasts.
  const Duration slice = time < 1min ? computation_slice : 20 * computation_slice;
  thread.wake_at = now + (is_spinning ? std::clamp<Duration>(time / 8, 20us, 20ms) : slice);
  // The same code may have waited before, and now count in memory. So a long wait is proved again, less and less often.
  if (is_spinning && time >= 1s && 2 * (now - thread.loop_proved_at) >= time) {
    thread.loop_proved_at = now;
    thread.process.proven_loops.digests.clear();
    thread.spin_loop.clear();
  }
  if (time < endless_after || std::exchange(thread.is_reported_as_endless, true)) return;
  const std::vector<ThreadStack> stacks = native_stacks(thread.process.id, true, thread.tracee.id());
  const std::vector<std::string> frames = stacks.empty() ? std::vector<std::string>{} : stacks.front().frames;
  report({Problem::Kind::spinning_thread,
          fmt::format("its thread \"{}\" has {} for {} s without a system call, in {}", thread.tracee.name(),
                      is_spinning ? "repeated the same instructions" : "computed", endless_after / 1s,
                      fmt::join(frames | std::views::take(frames_max), ", called by ")),
          "if that is not intended, look for a loop that cannot end"});
}

void Machine::report_blocked(const Thread& thread) {
  const double seconds = std::chrono::duration<double>{shared.options.spin_limit}.count();
  // The file starts with the call's number.
  const long number = std::atol(read_whole_file(fmt::format("/proc/{}/syscall", thread.tracee.id())).c_str());
  report(
      {Problem::Kind::unsupported_call,
       fmt::format("its thread \"{}\" waited {:g} s in {}, which virtual time does not support for that kind of file or object",
                   thread.tracee.name(), seconds, call_name(number)),
       "use a socket or an unnamed pipe instead, or --time real", true});
}

void Machine::report(Problem problem) {
  if (problem.kind == Problem::Kind::unsupported_call) touch_gap<"virtual-time-system-call">();
  if (problem.kind == Problem::Kind::outside_connection) touch_gap<"virtual-time-closed-network">();
  turn.is_aborted = turn.is_aborted || problem.is_fatal;
  turn.problems.push_back(std::move(problem));
}

void Machine::report_file_change(const std::string& path, bool changes_content) {
  descriptors_changed = true;  // for inotify
  if (is_within(path, "/proc") || path.starts_with("/memfd:") || path.starts_with("/tmp/hsperfdata_")) return;
  if (changes_content) turn.notifications.emplace_back([path](ProgramListener& listener) { listener.wrote_file(path); });
  if (shared.files->is_private(file_layer, path)) return;
  report({Problem::Kind::outside_file, fmt::format("it changed {}, which outlasts the run and can affect other runs", path),
          "keep its files in $SQUALL_SCRATCH or $SQUALL_SHARED"});
}

}  // namespace squall::supervisor
