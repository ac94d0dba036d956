#pragma once

#include <cstdint>

#include "core/base/time.h"

namespace squall::scenarios {

// An abstract cluster state (abstract_state.h).
struct ReachedState {
  std::uint64_t number = 0;
  Duration at{};  // since the start of the workloads
};

}  // namespace squall::scenarios
