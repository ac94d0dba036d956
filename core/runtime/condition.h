// Waiting for a change of state. Since fibers switch only where they wait, state that is changed without waiting needs no
// mutex: test it and wait in one go.
#pragma once

#include "core/runtime/wait_queue.h"

namespace squall::runtime {

class Condition {
 public:
  explicit Condition(World& world) : waiters_{world} {}

  // Waits for the next notification that reaches this fiber: callers loop on their state.
  void wait() { (void)waiters_.wait(); }
  [[nodiscard]] Wake wait_until(Instant deadline) { return waiters_.wait(deadline); }

  // Waits until `holds()`. With a deadline: false if it came and `holds()` is still false.
  template <class Predicate>
  void wait(Predicate&& holds) {
    while (!holds()) wait();
  }
  template <class Predicate>
  [[nodiscard]] bool wait_until(Instant deadline, Predicate&& holds) {
    while (!holds()) {
      if (wait_until(deadline) == Wake::deadline) return holds();
    }
    return true;
  }

  void notify_all() { waiters_.wake_all(); }

 private:
  WaitQueue waiters_;
};

}  // namespace squall::runtime
