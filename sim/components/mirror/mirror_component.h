// The component search of a mirror partition's leader.
#pragma once

#include "sim/components/framework/component.h"

namespace squall::components {

[[nodiscard]] const Component& mirror_component();

}  // namespace squall::components
