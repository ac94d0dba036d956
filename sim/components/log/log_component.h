// A partition log with its cleaner and its recovery, on the simulated disk.
#pragma once

#include "sim/components/framework/component.h"

namespace squall::components {

[[nodiscard]] const Component& log_component();

}  // namespace squall::components
