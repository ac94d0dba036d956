// Keeps the calling thread and its future children on one core. They take turns, and waking another core for each turn would
// cost more than the turn itself.
#pragma once

#include <sched.h>

#include "core/runtime/linux/unique_fd.h"

namespace squall::supervisor {

class CorePin {
 public:
  // Prefers the core with the fewest other runs.
  CorePin();
  ~CorePin();
  CorePin(const CorePin&) = delete;
  CorePin& operator=(const CorePin&) = delete;

 private:
  cpu_set_t allowed_{};
  runtime::UniqueFd claim_;  // an abstract socket that is named after the core; it does not listen
};

}  // namespace squall::supervisor
