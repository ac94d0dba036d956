// Interrupts the supervisor's waits for a thread, so that it notices one that does not stop.
#pragma once

#include <ctime>

#include "core/base/time.h"

namespace squall::supervisor {

class Watchdog {
 public:
  static constexpr Duration interval = std::chrono::milliseconds{20};

  // Outside a scope, the calling thread gets at most one more signal, with SA_RESTART. A scope usually makes no system call.
  class Scope {
   public:
    Scope();
    ~Scope();
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;
  };

  Watchdog();
  ~Watchdog();
  Watchdog(const Watchdog&) = delete;
  Watchdog& operator=(const Watchdog&) = delete;

  [[nodiscard]] bool is_running() const { return is_running_; }

 private:
  timer_t timer_{};
  bool is_running_ = false;
};

}  // namespace squall::supervisor
