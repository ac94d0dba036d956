// `squall sweep --limit KEY=A..B`: bisects a numeric key for the value at which a seed stops passing.
#pragma once

#include "tools/squall/sweep/sweep.h"

namespace squall::tools {

// Returns 1 if the scenario fails at A, or before the margin that `arguments.margin` requires.
[[nodiscard]] int limit_command(const SweepArguments& arguments);

}  // namespace squall::tools
