// The component search of replication and the record APIs.
#pragma once

#include "harness/components/framework/component.h"

namespace squall::components {

[[nodiscard]] const Component& replicas_component();

}  // namespace squall::components
