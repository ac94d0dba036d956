// Which fiber runs next, and when: the virtual clock, the event queue and the ready fibers of all nodes.
//
// Among ready fibers the seed picks. When none is ready, time jumps to the next event. A fiber that waits for an instant while
// nothing else could happen before it moves the clock itself and goes on: the same order and the same trace, without a switch.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "core/base/assert.h"
#include "core/base/random.h"
#include "core/base/time.h"
#include "core/runtime/fiber.h"
#include "sim/world/event_queue.h"
#include "sim/world/trace.h"
#include "sim/world/usage.h"

namespace squall::sim {

class NodeWorld;

// One wait of one fiber: waking it after that wait has ended does nothing.
struct Waiter {
  runtime::FiberId fiber;
  std::uint64_t ticket = 0;
  explicit operator bool() const { return static_cast<bool>(fiber); }
};

enum class RunEnd : std::uint8_t {
  reached,   // the time asked for
  stopped,   // the predicate no longer holds
  idle,      // nothing is left that could happen
  livelock,  // too many steps without time moving: the ring shows them
};

class Scheduler {
 public:
  Scheduler(std::uint64_t seed, Trace& trace, std::size_t stack_bytes, std::uint64_t livelock_steps);

  [[nodiscard]] Instant now() const { return now_; }
  [[nodiscard]] std::uint64_t steps() const { return steps_; }
  void push(Instant at, EventKind kind, std::uint64_t a, std::uint64_t b) { queue_.push(at, kind, a, b); }

  // Runs to `until` (time is then `until`), or until `predicate` (may be empty) no longer holds. `dispatch` gets each event
  // that is not a fiber's timer.
  RunEnd run(Instant until, const std::function<bool()>& predicate, const std::function<void(const Event&)>& dispatch);

  // Ends the run that lasts, before its next step.
  void stop() { stop_ = true; }
  // A run ends, too, once so many steps have been made in all; never by itself: UINT64_MAX.
  void stop_after(std::uint64_t steps) { last_step_ = steps; }
  // The order of fibers and of events that are still to come is drawn anew.
  void reseed(std::uint64_t seed);

  // ---- fibers ----
  runtime::Fiber& spawn(NodeWorld& owner, std::string_view name, runtime::FiberFunction function);
  [[nodiscard]] runtime::Fiber* running() const { return engine_.running(); }
  [[nodiscard]] runtime::Fiber* find(runtime::FiberId id) const { return engine_.find(id); }
  // The handle by which the running fiber's next `wait` can be ended.
  [[nodiscard]] Waiter next_wait() const;
  // From a fiber: suspends it until its waiter is woken, or until `until` on the simulation's clock.
  runtime::Wake wait(Instant until) {
    if (begin_wait(until)) return runtime::Wake::deadline;
    engine_.suspend();
    return engine_.running()->deadline_hit ? runtime::Wake::deadline : runtime::Wake::unparked;
  }
  // Ends the wait, if it still lasts.
  void wake(const Waiter& waiter);
  // Makes a suspended fiber run again, whatever it waits for.
  void make_ready(runtime::Fiber& fiber);
  // From a fiber: lets others run.
  void yield();

  // Runs `function` on the scheduler's stack as soon as no fiber is running, before all ready fibers and events.
  void interrupt(std::move_only_function<void()> function) { interrupts_.push_back(std::move(function)); }
  // Calls `observer` once, on the scheduler's stack, when nothing is left to do at the present time. It replaces an observer
  // that still waits. It must only read, so that the run stays the same.
  void observe_end_of_instant(std::function<void()> observer) {
    instant_observer_ = std::move(observer);
    horizon_ = now_;
  }
  // Whether a yield would let anything else run.
  [[nodiscard]] bool has_other_work() const { return !ready_.empty() || !interrupts_.empty(); }
  // No step runs before this time.
  [[nodiscard]] Instant next_step_at() const { return has_other_work() || !dead_.empty() ? now_ : queue_.earliest(); }

  // What the running fiber computes.
  struct Work {
    std::uint64_t debt_ps = 0;         // not begun yet, in picoseconds
    Instant done_at;                   // of what was begun
    std::uint32_t peer = no_peer;      // see usage.h
    std::uint64_t parsed_records = 0;  // since its last write of scaled data
  };
  [[nodiscard]] Work& work() {
    const runtime::Fiber* fiber = engine_.running();
    SQUALL_ASSERT(fiber != nullptr, "only a fiber works");
    return slot_of(*fiber).work;
  }

  // Puts the frozen fibers of a node back in line.
  void thaw(std::vector<runtime::Fiber*>& frozen);
  // The same for one fiber that its node has held.
  void requeue(runtime::Fiber& fiber) { ready_.push_back(&fiber); }
  // Ends all fibers of a dead world, before anything else runs. From anywhere.
  void unwind(NodeWorld& world);
  [[nodiscard]] std::size_t fibers_of(const NodeWorld& world) const;
  // Whether one of them is cancelled, but in a wait that cannot be interrupted, such as for a thread's job.
  [[nodiscard]] bool has_pending_cancellation(const NodeWorld& world) const;
  // The names of those fibers, except the one that is running.
  [[nodiscard]] std::vector<std::string_view> other_fibers_of(const NodeWorld& world) const;

 private:
  struct alignas(64) Slot {            // a cache line
    Instant deadline = end_of_time;    // of the wait that lasts now
    Instant armed_at = end_of_time;    // of the timer event that counts
    Instant armed_next = end_of_time;  // of a later one, which counts once that has fired
    Work work;
    bool waiting = false;
  };
  [[nodiscard]] Slot& slot_of(const runtime::Fiber& fiber) { return slots_[fiber.id().slot]; }
  // One of those that are ready, for its turn; null when its node holds it back.
  runtime::Fiber* take_ready();
  // True when the wait is over at once: the running fiber has moved the clock to `until` itself.
  bool begin_wait(Instant until);
  void fire_timer(const Event& event);
  void arm(const runtime::Fiber& fiber, Slot& slot);
  void unwind_dead();
  void run_interrupts();
  void advance(Instant to);
  void record_resume(const runtime::Fiber& fiber);

  Instant now_;
  Instant horizon_;  // fibers may move the clock up to here themselves
  EventQueue queue_;
  Random order_;
  Trace& trace_;
  runtime::FiberEngine engine_;
  std::vector<runtime::Fiber*> ready_;
  std::vector<Slot> slots_;  // by fiber slot
  std::vector<NodeWorld*> dead_;
  std::vector<std::move_only_function<void()>> interrupts_;
  std::uint64_t steps_ = 0;
  std::uint64_t steps_at_instant_ = 0;
  std::uint64_t livelock_steps_;
  std::uint64_t last_step_ = UINT64_MAX;
  bool stop_ = false;
  std::function<void()> instant_observer_;
};

}  // namespace squall::sim
