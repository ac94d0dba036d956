#include "sim/programs/virtual/watchdog.h"

#include <sys/syscall.h>
#include <unistd.h>

#include <csignal>

namespace squall::supervisor {
namespace {

int watchdog_signal() { return SIGRTMIN + 3; }

void mask_watchdog(int how) {
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, watchdog_signal());
  pthread_sigmask(how, &set, nullptr);
}

}  // namespace

Watchdog::Scope::Scope() { mask_watchdog(SIG_UNBLOCK); }

Watchdog::Scope::~Scope() { mask_watchdog(SIG_BLOCK); }

Watchdog::Watchdog() {
  mask_watchdog(SIG_BLOCK);
  struct sigaction action{};
  action.sa_handler = [](int) {};
  sigaction(watchdog_signal(), &action, nullptr);
  sigevent event{};
  event.sigev_notify = SIGEV_THREAD_ID;
  event.sigev_signo = watchdog_signal();
  event._sigev_un._tid = static_cast<pid_t>(syscall(SYS_gettid));
  is_running_ = timer_create(CLOCK_MONOTONIC, &event, &timer_) == 0;
  const itimerspec repeating{{0, interval.count()}, {0, interval.count()}};
  if (is_running_) timer_settime(timer_, 0, &repeating, nullptr);
}

Watchdog::~Watchdog() {
  if (is_running_) timer_delete(timer_);
}

}  // namespace squall::supervisor
