// Measures what a search has used of its CPU budget.
#pragma once

#include <chrono>

namespace squall::tools {

// The CPU time of this process and of all its descendants, running or not.
[[nodiscard]] std::chrono::duration<double> cpu_time_with_children();

}  // namespace squall::tools
