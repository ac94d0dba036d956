// The component search of stored quotas and their enforcement.
#pragma once

#include "sim/components/framework/component.h"

namespace squall::components {

[[nodiscard]] const Component& quotas_component();

}  // namespace squall::components
