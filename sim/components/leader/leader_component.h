// The component search of a partition leader's high watermark and ISR changes.
#pragma once

#include "sim/components/framework/component.h"

namespace squall::components {

[[nodiscard]] const Component& leader_component();

}  // namespace squall::components
