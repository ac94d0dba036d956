// The component search of a partition's producer state (log/producers, and its use in log/partition and log/recovery).
#pragma once

#include "harness/components/framework/component.h"

namespace squall::components {

[[nodiscard]] const Component& producers_component();

}  // namespace squall::components
