// The component search for the registration and heartbeats of a broker.
#pragma once

#include "sim/components/framework/component.h"

namespace squall::components {

[[nodiscard]] const Component& lifecycle_component();

}  // namespace squall::components
