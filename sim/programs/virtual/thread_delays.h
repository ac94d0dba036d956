// Applies the `ThreadFaults` of one machine. Each fault has its own random stream, so the schedule before it stays the same.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "core/base/random.h"
#include "sim/programs/thread_faults.h"
#include "sim/programs/virtual/process.h"

namespace squall::supervisor {

class ThreadDelays {
 public:
  // `faults` may be null.
  ThreadDelays(const ThreadFaults* faults, Random random) : faults_{faults}, random_{random} {}

  [[nodiscard]] bool is_active() const { return faults_ != nullptr && !faults_->empty(); }
  // Call before each step of a thread. Returns true if it must wait instead. Otherwise it may set `thread.delay.instructions`,
  // and the thread then waits after that step.
  [[nodiscard]] bool holds(Thread& thread, Instant now);

 private:
  void plan_delay(Thread& thread, std::uint64_t key, const ThreadFault& fault, Instant now);

  const ThreadFaults* faults_;
  Random random_;
  std::map<std::uint64_t, Random> streams_;  // by fault
  Instant instructions_paid_until_{};
};

}  // namespace squall::supervisor
