// Reads small files of many logs concurrently, so that they share thread switches and the disk's queue.
#pragma once

#include <algorithm>
#include <cstddef>

#include "core/runtime/together.h"

namespace squall::log {

[[nodiscard]] constexpr std::size_t reading_fibers(std::size_t logs) {
  constexpr std::size_t logs_per_fiber = 16;
  constexpr std::size_t fibers_max = 128;
  return std::clamp<std::size_t>(logs / logs_per_fiber, 1, fibers_max);
}

// May wait. Calls `read(index)` for each index below `logs`. No call starts after one has returned false.
template <class Read>
void for_each_log(runtime::World& world, std::size_t logs, const Read& read) {
  std::size_t next = 0;
  runtime::together(world, "log-reader", reading_fibers(logs), [&] {
    while (next < logs) {
      if (!read(next++)) next = logs;
    }
  });
}

}  // namespace squall::log
