#include "core/runtime/linux/offload.h"

#include <pthread.h>
#include <signal.h>

#include <algorithm>
#include <memory>
#include <system_error>

#include "core/base/assert.h"
#include "core/runtime/linux/errors.h"

namespace squall::runtime {
namespace {

// With less work than this, the threads that are awake finish it before another one would be of use.
constexpr Duration backlog_for_another_thread = std::chrono::microseconds{100};

struct PostedTask {
  PoolTask task;
  std::move_only_function<void()> work;
};

}  // namespace

Offload::Offload(Mailbox& mailbox, const Clock& clock, std::string name, std::size_t limit)
    : mailbox_{mailbox}, clock_{clock}, name_{std::move(name)}, limit_{limit} {
  SQUALL_ASSERT(limit > 0, "a pool needs at least one thread");
}

Offload::~Offload() {
  {
    const std::lock_guard guard{lock_};
    stopping_ = true;  // `workers_` no longer changes
  }
  for (Worker& worker : workers_) sem_post(&worker.wake_up);
  for (Worker& worker : workers_) worker.thread.join();
  for (Worker& worker : workers_) sem_destroy(&worker.wake_up);
}

void Offload::set_limit(std::size_t limit) {
  SQUALL_ASSERT(limit > 0, "a pool needs at least one thread");
  std::unique_lock guard{lock_};
  limit_ = limit;
  wake_and_unlock(guard);
}

PoolMetrics Offload::metrics() {
  const std::lock_guard guard{lock_};
  metrics_.threads = static_cast<std::uint32_t>(workers_.size());
  metrics_.pending = static_cast<std::uint32_t>(queue_.size() + running_);
  return metrics_;
}

// ---- the logic thread ----

void Offload::enqueue(PoolTask& task) {
  task.submitted = clock_.now();
  const std::lock_guard guard{lock_};
  queue_.push_back(&task);
  backlog_ += task.estimate;
}

void Offload::post(std::move_only_function<void()> work) {
  auto* posted = new PostedTask{.task = {.estimate = unknown_time}, .work = std::move(work)};
  posted->task.context = posted;
  posted->task.call = [](void* context) {
    std::unique_ptr<PostedTask> { static_cast<PostedTask*>(context) } -> work();
  };
  enqueue(posted->task);
  wake();
}

void Offload::wait_for(PoolTask& task, OnCancel on_cancel) {
  Scheduler& scheduler = mailbox_.scheduler();
  task.waiter = scheduler.current();
  SQUALL_ASSERT(static_cast<bool>(task.waiter), "only a fiber waits");
  enqueue(task);
  mailbox_.wake_later(*this);
  bool cancelled = false;
  while (!task.done) {
    try {
      scheduler.park();
    } catch (const FiberCancelled&) {
      cancelled = true;
      if (on_cancel != OnCancel::withdraw) continue;
      if (withdraw(task)) throw;
      wait_briefly(task);
    }
  }
  awaited_time_ += task.took;
  if (!cancelled) return;
  if (on_cancel == OnCancel::throw_after) throw FiberCancelled{};
  scheduler.cancel(task.waiter);
}

bool Offload::withdraw(PoolTask& task) {
  const std::lock_guard guard{lock_};
  if (std::erase(queue_, &task) == 0) return false;
  backlog_ -= task.estimate;
  return true;
}

void Offload::wait_briefly(const PoolTask& task) {
  const Instant until = clock_.now() + std::chrono::milliseconds{10};
  for (mailbox_.exchange(); !task.done && clock_.now() < until; mailbox_.exchange()) {
    std::this_thread::sleep_for(std::chrono::microseconds{20});
  }
}

void Offload::wake() {
  std::unique_lock guard{lock_};
  wake_and_unlock(guard);
}

// ---- any thread ----

// Wakes one thread at a time. That one wakes the next when it has taken its task.
void Offload::wake_and_unlock(std::unique_lock<std::mutex>& guard) {
  const bool has_work = !queue_.empty() && (running_ == 0 || backlog_ >= backlog_for_another_thread);
  Worker* worker = nullptr;
  if (has_work && !waking_ && !stopping_ && running_ < limit_) {
    if (!idle_.empty()) {
      worker = idle_.back();
      idle_.pop_back();
      waking_ = true;
    } else if (workers_.size() < limit_) {
      waking_ = start_thread();
    }
  }
  guard.unlock();
  if (worker != nullptr) sem_post(&worker->wake_up);
}

bool Offload::start_thread() {
  Worker& worker = workers_.emplace_back();
  sem_init(&worker.wake_up, 0, 0);
  // The pools take no signals: those are the main thread's.
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  bool started = true;
  try {
    worker.thread = std::thread{[this, &worker] { work_loop(worker); }};
  } catch (const std::system_error&) {
    started = false;
    workers_.pop_back();
    if (workers_.empty()) fatal(ExitCode::internal_error, "cannot start a thread; check ulimit -u and the cgroup's pids.max");
    limit_ = workers_.size();
  }
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return started;
}

// ---- the pool's threads ----

void Offload::work_loop(Worker& worker) {
  pthread_setname_np(pthread_self(), name_.c_str());
  std::unique_lock guard{lock_};
  while (true) {
    waking_ = false;
    while (!queue_.empty() && running_ < limit_) run_next(guard);
    if (stopping_) return;
    idle_.push_back(&worker);
    guard.unlock();
    (void)uninterrupted([&] { return sem_wait(&worker.wake_up); });
    guard.lock();
  }
}

void Offload::run_next(std::unique_lock<std::mutex>& guard) {
  PoolTask& task = *queue_.front();
  queue_.pop_front();
  ++running_;
  wake_and_unlock(guard);
  const PoolTask copy = task;
  const Instant started = clock_.now();
  copy.call(copy.context);
  const Duration took = clock_.now() - started;
  guard.lock();
  --running_;
  backlog_ -= copy.estimate;
  ++metrics_.tasks;
  metrics_.busy += took;
  metrics_.queued += started - copy.submitted;
  if (!copy.waiter) return;
  // The logic thread may preempt this one when it is woken, and then needs the lock. It must not wake a second thread for a
  // task that this one is about to take.
  const bool claims_next = !std::exchange(waking_, true);
  guard.unlock();
  task.took = took;
  mailbox_.deliver(task);
  guard.lock();
  if (claims_next) waking_ = false;
}

}  // namespace squall::runtime
