// The component search of tiered storage.
#pragma once

#include "sim/components/framework/component.h"

namespace squall::components {

[[nodiscard]] const Component& tier_component();

}  // namespace squall::components
