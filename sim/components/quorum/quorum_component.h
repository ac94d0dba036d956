// The component search for the Raft core of the metadata log.
#pragma once

#include "sim/components/framework/component.h"

namespace squall::components {

[[nodiscard]] const Component& quorum_component();

}  // namespace squall::components
