// Names the thread delays that came before a failure.
#pragma once

#include <string>
#include <vector>

#include "sim/programs/recorded_delays.h"

namespace squall::scenarios {

// The last delay of up to six threads. Those at switch points are preferred, because they are in the program's own code.
[[nodiscard]] std::vector<std::string> delay_lines(const supervisor::RecordedDelays& all, Instant until);

}  // namespace squall::scenarios
