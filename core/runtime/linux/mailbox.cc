#include "core/runtime/linux/mailbox.h"

#include <sys/eventfd.h>

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/runtime/linux/offload.h"

namespace squall::runtime {

// The eventfd is never read: with edge-triggered epoll each write is a new edge, and 64 bits do not overflow.
Mailbox::Mailbox(Scheduler& scheduler, Reactor& reactor)
    : scheduler_{scheduler}, wake_{eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)} {
  if (!wake_) fatal(ExitCode::internal_error, "cannot create an eventfd; check the limit of open files (ulimit -n)");
  if (!reactor.add(wake_.get(), watch_))
    fatal(ExitCode::internal_error, "cannot add an eventfd to epoll; check fs.epoll.max_user_watches");
  reactor.set_observer(*this);
}

// Invariant: no wake-up is lost. This side stores `completed_` and then loads `sleeping_`, and `before_poll` does the reverse.
// All four accesses are sequentially consistent, so at least one side sees the other's store.
void Mailbox::deliver(PoolTask& task) {
  task.next = completed_.load(std::memory_order_relaxed);
  while (!completed_.compare_exchange_weak(task.next, &task)) {
  }
  if (sleeping_.exchange(false)) (void)eventfd_write(wake_.get(), 1);
}

bool Mailbox::before_poll(bool may_sleep) {
  wake_pools();
  if (!may_sleep) return false;
  sleeping_.store(true);
  return completed_.load() == nullptr;
}

void Mailbox::after_poll() {
  sleeping_.store(false, std::memory_order_relaxed);
  exchange();
}

void Mailbox::wake_later(Offload& pool) {
  if (std::ranges::find(to_wake_, &pool) == to_wake_.end()) to_wake_.push_back(&pool);
}

void Mailbox::wake_pools() {
  for (Offload* pool : to_wake_) pool->wake();
  to_wake_.clear();
}

void Mailbox::collect() {
  PoolTask* oldest = nullptr;
  for (PoolTask* task = completed_.exchange(nullptr); task != nullptr;) {
    PoolTask* const older = std::exchange(task->next, oldest);
    oldest = std::exchange(task, older);
  }
  for (PoolTask* task = oldest; task != nullptr; task = task->next) {
    task->done = true;
    scheduler_.unpark(task->waiter);
  }
}

}  // namespace squall::runtime
