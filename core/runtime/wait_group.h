// Waiting for a number of things to be done: add before starting each, done after it, wait for all.
#pragma once

#include <cstddef>

#include "core/base/assert.h"
#include "core/runtime/wait_queue.h"

namespace squall::runtime {

class WaitGroup {
 public:
  explicit WaitGroup(World& world) : waiters_{world} {}

  void add(std::size_t count = 1) { pending_ += count; }
  void done() {
    SQUALL_ASSERT(pending_ > 0, "no more is done than was added");
    if (--pending_ == 0) waiters_.wake_all();
  }
  // May wait.
  void wait() {
    while (pending_ > 0) (void)waiters_.wait();
  }

 private:
  WaitQueue waiters_;
  std::size_t pending_ = 0;
};

}  // namespace squall::runtime
