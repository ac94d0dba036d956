#include "sim/targets/process/stop_signal.h"

#include <atomic>
#include <cstdio>
#include <cstring>

namespace squall::scenarios {
namespace {

std::atomic<int>& deferred_signal() {
  static constinit std::atomic<int> number{0};
  return number;
}

void defer_signal(int number) { deferred_signal() = number; }

}  // namespace

DeferredStopSignal::DeferredStopSignal() {
  deferred_signal() = 0;
  struct sigaction action{};
  action.sa_handler = defer_signal;
  action.sa_flags = SA_RESTART;
  for (std::size_t at = 0; at < signals.size(); ++at) {
    sigaction(signals.at(at), nullptr, &previous_.at(at));
    if (previous_.at(at).sa_handler != SIG_IGN) sigaction(signals.at(at), &action, nullptr);
  }
}

DeferredStopSignal::~DeferredStopSignal() {
  for (std::size_t at = 0; at < signals.size(); ++at) sigaction(signals.at(at), &previous_.at(at), nullptr);
  const int number = deferred_signal();
  if (number == 0) return;
  (void)std::fflush(stdout);
  for (const char* part : {"\ninterrupted by SIG", sigabbrev_np(number), "; all servers are stopped\n"}) {
    (void)std::fputs(part, stderr);
  }
  (void)std::raise(number);
}

bool DeferredStopSignal::has_come() { return deferred_signal() != 0; }

}  // namespace squall::scenarios
