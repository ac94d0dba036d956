// The search over the code around the coordinators' state machines: shards, handlers, markers and the verification of writes.
#pragma once

#include "sim/components/framework/component.h"

namespace squall::components {

[[nodiscard]] const Component& coordinators_component();

}  // namespace squall::components
