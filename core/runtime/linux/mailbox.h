// The link between the logic thread and the thread pools. It batches wake-ups in both directions: pools are woken once per
// round of fibers, and the eventfd is written only while the logic thread sleeps in epoll.
#pragma once

#include <atomic>
#include <vector>

#include "core/base/time.h"
#include "core/runtime/linux/reactor.h"
#include "core/runtime/linux/unique_fd.h"
#include "core/runtime/scheduler.h"

namespace squall::runtime {

class Offload;

// One call for a pool. It belongs to the pool's threads from its submission until `done` is set.
struct PoolTask {
  void (*call)(void* context) = nullptr;
  void* context = nullptr;
  PoolTask* next = nullptr;  // in the mailbox
  FiberId waiter{};          // empty: nobody waits, and `call` frees the task
  Duration estimate{};
  Instant submitted{};
  Duration took{};
  bool done = false;  // only the logic thread uses it
};

class Mailbox final : private PollObserver {
 public:
  Mailbox(Scheduler& scheduler, Reactor& reactor);
  ~Mailbox() = default;
  Mailbox(const Mailbox&) = delete;
  Mailbox& operator=(const Mailbox&) = delete;
  Mailbox(Mailbox&&) = delete;
  Mailbox& operator=(Mailbox&&) = delete;

  // From a pool's thread, which must not touch `task` afterwards.
  void deliver(PoolTask& task);

  // The others are for the logic thread.
  void wake_later(Offload& pool);
  // Wakes the pools that have new tasks, and the fibers whose tasks have completed.
  void exchange() {
    if (!to_wake_.empty()) wake_pools();
    if (completed_.load(std::memory_order_relaxed) != nullptr) collect();
  }
  [[nodiscard]] Scheduler& scheduler() const { return scheduler_; }

 private:
  bool before_poll(bool may_sleep) override;
  void after_poll() override;
  void wake_pools();
  void collect();

  Scheduler& scheduler_;
  UniqueFd wake_;
  Watch watch_;
  std::vector<Offload*> to_wake_;
  std::atomic<PoolTask*> completed_ = nullptr;  // the newest first
  std::atomic<bool> sleeping_ = false;
};

}  // namespace squall::runtime
