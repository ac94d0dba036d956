#include "core/runtime/wait_queue.h"

#include <utility>

#include "core/runtime/world.h"

namespace squall::runtime {

WaitQueue::~WaitQueue() {
  for (Waiter* waiter = first_; waiter != nullptr; waiter = waiter->next) {
    waiter->queue = nullptr;
    waiter->orphaned = true;
  }
}

void WaitQueue::append(Waiter& waiter) {
  waiter.queue = this;
  waiter.next = nullptr;
  if (first_ == nullptr) {
    first_ = waiter.previous = &waiter;
    return;
  }
  waiter.previous = std::exchange(first_->previous, &waiter);
  waiter.previous->next = &waiter;
}

void WaitQueue::remove(Waiter& waiter) {
  (&waiter == first_ ? first_ : waiter.previous->next) = waiter.next;
  if (Waiter* const behind = waiter.next == nullptr ? first_ : waiter.next) behind->previous = waiter.previous;
  waiter.queue = nullptr;
}

Wake WaitQueue::wait(Instant deadline) {
  // Not a handler that throws again: then the stack would be searched twice for each fiber of a node that dies.
  struct PassOn {
    WaitQueue& queue;
    Waiter waiter{};
    bool returns = false;
    ~PassOn() {
      if (!returns && waiter.woken && !waiter.orphaned) queue.wake_one();
    }
  };
  PassOn own{*this};
  const Wake wake = wait(own.waiter, deadline);
  own.returns = true;
  return wake;
}

Wake WaitQueue::wait(Waiter& waiter, Instant deadline) {
  struct Leave {  // whichever way the wait ends
    Waiter& waiter;
    ~Leave() {
      if (waiter.queue != nullptr) waiter.queue->remove(waiter);
    }
  };
  World& world = *world_;
  waiter.fiber = world.current_fiber();
  waiter.woken = false;
  append(waiter);
  const Leave leave{waiter};
  while (!waiter.woken) {
    if (deadline == end_of_time) {
      world.park();
    } else if (world.park_until(deadline) == Wake::deadline && !waiter.woken) {
      return Wake::deadline;
    }
  }
  return Wake::unparked;
}

bool WaitQueue::wake_one() {
  if (first_ == nullptr) return false;
  Waiter& waiter = *first_;
  remove(waiter);
  waiter.woken = true;
  world_->unpark(waiter.fiber);
  return true;
}

}  // namespace squall::runtime
