// Runs a thread one instruction at a time, in a way that the program cannot see.
#pragma once

#include <optional>

#include "sim/programs/virtual/tracee.h"

namespace squall::supervisor {

class SingleSteps {
 public:
  // Requires `tracee.can_step()`.
  explicit SingleSteps(Tracee& tracee);
  ~SingleSteps();
  SingleSteps(const SingleSteps&) = delete;
  SingleSteps& operator=(const SingleSteps&) = delete;

  // Returns false if the next instruction enters the kernel, or if the thread has stopped for another reason.
  [[nodiscard]] bool step();
  // That other stop, such as a signal.
  [[nodiscard]] const std::optional<TraceStop>& other_stop() const { return other_stop_; }

 private:
  Tracee& tracee_;
  SignalSet blocked_;
  std::optional<TraceStop> other_stop_;
};

}  // namespace squall::supervisor
