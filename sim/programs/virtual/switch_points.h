// A program marks a place where threads should switch with access("/run/squall/.switch/PLACE"). The Java agent does so.
#pragma once

#include <optional>
#include <string>

#include "sim/programs/virtual/process.h"

namespace squall::supervisor {

// The PLACE, if the thread is stopped before such a call.
[[nodiscard]] std::optional<std::string> switch_point_of(const Thread& thread);

}  // namespace squall::supervisor
