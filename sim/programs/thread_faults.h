// Faults that delay or slow down the threads of a program in virtual time.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "core/base/time.h"

namespace squall::supervisor {

// All text is unchecked bytes.
struct DelayedThread {
  std::string name{};
  std::string place{};  // in the program's code, if that is a switch point
  Duration length{};
};

struct ThreadFault {
  std::uint64_t seed = 0;
  std::uint32_t delays_per_million = 0;  // of the wake-ups and system calls of the chosen threads
  Duration delay_max{};
  std::int64_t slowdown_percent = 100;
  std::string threads = "*";  // a glob pattern for the names of the threads that it may affect
  // The argument is empty for a slowdown. It must not call the program.
  std::function<void(const DelayedThread&)> on_effect{};
};

// By any unique key. Erasing a fault ends its delays.
using ThreadFaults = std::map<std::uint64_t, ThreadFault>;

}  // namespace squall::supervisor
