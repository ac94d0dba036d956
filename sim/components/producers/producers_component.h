// The component search of a partition's producer state (core/log/producers, and its use in core/log/partition and
// core/log/recovery).
#pragma once

#include "sim/components/framework/component.h"

namespace squall::components {

[[nodiscard]] const Component& producers_component();

}  // namespace squall::components
