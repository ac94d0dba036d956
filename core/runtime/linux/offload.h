// A pool of threads with one queue. Threads start on demand, and the one that worked last is woken first. Tasks start in the
// order of their submission, and their results come back through the Mailbox.
#pragma once

#include <semaphore.h>

#include <deque>
#include <functional>
#include <list>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <type_traits>
#include <utility>
#include <vector>

#include "core/runtime/linux/clock.h"
#include "core/runtime/linux/mailbox.h"
#include "core/runtime/metrics.h"

namespace squall::runtime {

// What happens when a fiber is cancelled while a pool has its task. It never leaves while a thread uses its stack.
enum class OnCancel : std::uint8_t {
  throw_after,  // the task runs, and then FiberCancelled is thrown
  defer,        // the task runs and returns its result; the fiber's next wait throws
  // For tasks that do not block. A queued task is dropped and FiberCancelled is thrown. For a running one the logic thread
  // waits briefly, and goes on as for `defer`: the fiber then unwinds in the same order as if it had waited for a socket.
  withdraw,
};

class Offload {
 public:
  // For a call that waits for a device.
  static constexpr Duration unknown_time = std::chrono::seconds{1};

  // The threads are called `name`, of at most 15 characters.
  Offload(Mailbox& mailbox, const Clock& clock, std::string name, std::size_t limit);
  ~Offload();  // finishes what has been posted
  Offload(const Offload&) = delete;
  Offload& operator=(const Offload&) = delete;

  // May wait. Runs `work` on a thread and returns what it returns. `work` may borrow from the caller's stack.
  template <class Work>
  auto run(Work work, Duration estimate = unknown_time, OnCancel on_cancel = OnCancel::throw_after) {
    std::optional<std::invoke_result_t<Work&>> value;
    auto call = [&] { value.emplace(work()); };
    PoolTask task{
        .call = [](void* context) { (*static_cast<decltype(call)*>(context))(); }, .context = &call, .estimate = estimate};
    wait_for(task, on_cancel);
    return std::move(value).value();
  }
  // Does not wait for the work.
  void post(std::move_only_function<void()> work);

  // At most `limit` tasks run at once. Threads above a lowered limit stay idle.
  void set_limit(std::size_t limit);
  [[nodiscard]] PoolMetrics metrics();
  // The time that the tasks of `run` have taken so far. It needs no lock.
  [[nodiscard]] Duration awaited_time() const { return awaited_time_; }
  // For the Mailbox: wakes a thread if the queue needs one.
  void wake();

 private:
  struct Worker {
    sem_t wake_up{};
    std::thread thread;
  };

  void enqueue(PoolTask& task);
  void wait_for(PoolTask& task, OnCancel on_cancel);
  bool withdraw(PoolTask& task);
  void wait_briefly(const PoolTask& task);
  void wake_and_unlock(std::unique_lock<std::mutex>& guard);
  bool start_thread();
  void work_loop(Worker& worker);
  void run_next(std::unique_lock<std::mutex>& guard);

  Mailbox& mailbox_;
  const Clock& clock_;
  std::string name_;
  Duration awaited_time_{};
  std::mutex lock_;  // guards what follows
  std::size_t limit_;
  std::list<Worker> workers_;
  std::vector<Worker*> idle_;
  std::deque<PoolTask*> queue_;
  std::size_t running_ = 0;
  Duration backlog_{};   // the estimates of the queued and running tasks
  bool waking_ = false;  // a thread is on its way to the queue
  bool stopping_ = false;
  PoolMetrics metrics_;
};

}  // namespace squall::runtime
