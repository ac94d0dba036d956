// The component search of replication and the record APIs.
#pragma once

#include "sim/components/framework/component.h"

namespace squall::components {

[[nodiscard]] const Component& replicas_component();

}  // namespace squall::components
