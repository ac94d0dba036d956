// The component searches that connect to a node's listeners.
#pragma once

#include "sim/components/framework/component.h"

namespace squall::components {

[[nodiscard]] const Component& connections_component();
[[nodiscard]] const Component& logins_component();

}  // namespace squall::components
