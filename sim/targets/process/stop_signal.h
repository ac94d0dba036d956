// Defers SIGINT, SIGTERM and SIGHUP, so that a run can remove its processes and files first.
#pragma once

#include <array>
#include <csignal>

namespace squall::scenarios {

// One at a time. A signal that the process ignores stays ignored.
class DeferredStopSignal {
 public:
  DeferredStopSignal();
  // Restores the previous handlers, and raises the signal again if one came.
  ~DeferredStopSignal();
  DeferredStopSignal(const DeferredStopSignal&) = delete;
  DeferredStopSignal& operator=(const DeferredStopSignal&) = delete;

  [[nodiscard]] static bool has_come();

 private:
  static constexpr std::array signals{SIGINT, SIGTERM, SIGHUP};
  std::array<struct sigaction, signals.size()> previous_{};
};

}  // namespace squall::scenarios
