// The component search of the code that simulated clusters bypass: configuration files, `format` and the directory store.
#pragma once

#include "sim/components/framework/component.h"

namespace squall::components {

[[nodiscard]] const Component& tools_component();

}  // namespace squall::components
