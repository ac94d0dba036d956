#include "core/runtime/linux/detached_pool.h"

#include <pthread.h>
#include <signal.h>
#include <sys/eventfd.h>

#include <condition_variable>
#include <deque>
#include <mutex>
#include <system_error>
#include <thread>
#include <vector>

#include "core/base/assert.h"

namespace squall::runtime {

struct DetachedPool::Call {
  std::move_only_function<void()> work{};
  // Only the logic thread uses these.
  FiberId waiter{};
  bool is_done = false;
};

// Invariant: no work runs or is destroyed while `lock` is held, because it may block or submit more work.
struct DetachedPool::Shared : std::enable_shared_from_this<Shared> {
  void submit(std::shared_ptr<Call> call) {
    const std::lock_guard guard{lock};
    queue.push_back(std::move(call));
    if (queue.size() + running > threads && threads < threads_max) start_thread();
    has_work.notify_one();
  }

  // If no thread can start, the call waits for another one or times out.
  void start_thread() {
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);  // signals are for the main thread
    ++threads;
    try {
      std::thread{[self = shared_from_this()] { self->run_calls(); }}.detach();
    } catch (const std::system_error&) {
      --threads;
    }
    pthread_sigmask(SIG_SETMASK, &before, nullptr);
  }

  void run_calls() {
    pthread_setname_np(pthread_self(), name);
    std::unique_lock guard{lock};
    while (true) {
      has_work.wait(guard, [this] { return !queue.empty() || !wake; });
      if (queue.empty()) break;
      std::shared_ptr<Call> call = std::move(queue.front());
      queue.pop_front();
      ++running;
      guard.unlock();
      call->work();
      call->work = nullptr;
      guard.lock();
      --running;
      completed.push_back(std::move(call));
      if (wake) (void)eventfd_write(wake.get(), 1);
    }
    --threads;
  }

  const char* name = "";
  std::size_t threads_max = 0;
  std::mutex lock;  // guards what follows
  std::condition_variable has_work;
  UniqueFd wake;  // closed when the pool is destroyed; never read, because each write is a new edge for epoll
  std::deque<std::shared_ptr<Call>> queue;
  std::vector<std::shared_ptr<Call>> completed;
  std::size_t threads = 0;
  std::size_t running = 0;
};

DetachedPool::DetachedPool(Core& core, const char* name, std::size_t threads_max, Duration timeout)
    : core_{core}, timeout_{timeout}, shared_{std::make_shared<Shared>()} {
  SQUALL_ASSERT(threads_max > 0, "a pool needs at least one thread");
  shared_->name = name;
  shared_->threads_max = threads_max;
  shared_->wake.reset(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  if (!shared_->wake) fatal(ExitCode::internal_error, "cannot create an eventfd; check the limit of open files (ulimit -n)");
  watch_.on_ready = [this] { wake_callers(); };
  if (!core.reactor.add(shared_->wake.get(), watch_)) {
    fatal(ExitCode::internal_error, "cannot add an eventfd to epoll; check fs.epoll.max_user_watches");
  }
}

DetachedPool::~DetachedPool() {
  const std::lock_guard guard{shared_->lock};
  shared_->wake.reset();
  shared_->has_work.notify_all();
}

DetachedPool::Poster DetachedPool::poster() const {
  return [shared = shared_](std::move_only_function<void()> work) {
    shared->submit(std::make_shared<Call>(Call{.work = std::move(work)}));
  };
}

bool DetachedPool::run_and_wait(std::move_only_function<void()> work) {
  const auto call = std::make_shared<Call>(Call{.work = std::move(work), .waiter = core_.scheduler.current()});
  SQUALL_ASSERT(static_cast<bool>(call->waiter), "only a fiber waits");
  const auto abandon = [&] {
    call->waiter = {};
    const std::lock_guard guard{shared_->lock};
    std::erase(shared_->queue, call);
  };
  shared_->submit(call);
  const Instant deadline = core_.clock.now() + timeout_;
  try {
    while (!call->is_done && core_.clock.now() < deadline) (void)core_.scheduler.park_until(deadline);
  } catch (const FiberCancelled&) {
    abandon();
    throw;
  }
  if (!call->is_done) abandon();
  return call->is_done;
}

void DetachedPool::wake_callers() {
  std::vector<std::shared_ptr<Call>> completed;
  {
    const std::lock_guard guard{shared_->lock};
    completed.swap(shared_->completed);
  }
  for (const auto& call : completed) {
    call->is_done = true;
    if (call->waiter) core_.scheduler.unpark(call->waiter);
  }
}

}  // namespace squall::runtime
