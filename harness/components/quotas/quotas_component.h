// The component search of stored quotas and their enforcement.
#pragma once

#include "harness/components/framework/component.h"

namespace squall::components {

[[nodiscard]] const Component& quotas_component();

}  // namespace squall::components
