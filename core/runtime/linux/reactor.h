// Epoll, edge-triggered: each descriptor is registered once, for both directions, and never again. Callers try their system
// call first; only when it would block do they clear the direction's flag and wait for the edge that sets it.
#pragma once

#include <functional>

#include "core/base/time.h"
#include "core/runtime/io.h"
#include "core/runtime/linux/unique_fd.h"
#include "core/runtime/scheduler.h"

namespace squall::runtime {

// What epoll has told of one descriptor, and who wants to know. Lives at one address while its descriptor is open.
struct Watch {
  struct Direction {
    bool ready = true;  // until a call has said that it would block
    FiberId waiter;
  };
  Direction in;
  Direction out;
  bool hung_up = false;                      // an end of stream or an error was reported, so no further edge need come
  std::move_only_function<void()> on_ready;  // called from the loop, for descriptors that no fiber waits for
};

class PollObserver {
 public:
  // Returns whether the poll may sleep.
  virtual bool before_poll(bool may_sleep) = 0;
  virtual void after_poll() = 0;

 protected:
  ~PollObserver() = default;
};

class Reactor {
 public:
  Reactor(Scheduler& scheduler, std::size_t events_per_poll = 256);

  // Registers `fd` until it is closed.
  Result<void> add(int fd, Watch& watch);
  // Waits until something is ready, at most `wait`, and tells the watches. From the main loop only.
  void poll(Duration wait);
  void set_observer(PollObserver& observer) { observer_ = &observer; }

 private:
  int wait_for_events(Duration wait);

  Scheduler& scheduler_;
  UniqueFd epoll_;
  std::vector<char> events_;  // room for epoll_event, which only the implementation knows
  PollObserver* observer_ = nullptr;
  bool has_pwait2_ = true;
};

}  // namespace squall::runtime
