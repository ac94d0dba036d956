// The last delays of `fiber_delay`, which the report of a failure names.
#pragma once

#include <cstddef>
#include <deque>
#include <string>
#include <utility>

#include "sim/programs/thread_faults.h"

namespace squall::supervisor {

struct RecordedDelay {
  Instant at;
  std::string node;
  DelayedThread thread;
};

using RecordedDelays = std::deque<RecordedDelay>;

// Ignores a slowdown.
inline void record_delay(RecordedDelays& delays, RecordedDelay delay) {
  constexpr std::size_t delays_max = 1'000;
  if (delay.thread.length == Duration{}) return;
  if (delays.size() == delays_max) delays.pop_front();
  delays.push_back(std::move(delay));
}

}  // namespace squall::supervisor
