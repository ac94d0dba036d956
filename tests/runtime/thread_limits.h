// Meson runs the socket and file tests twice. The second run sets SQUALL_TEST_OFFLOAD, and every transfer goes to a thread.
#pragma once

#include <cstdlib>

#include "core/runtime/world.h"

namespace squall::runtime {

inline ThreadLimits test_thread_limits() {
  const bool always = std::getenv("SQUALL_TEST_OFFLOAD") != nullptr;
  return {.offloading = always ? Offloading::always : Offloading::adaptive};
}

}  // namespace squall::runtime
