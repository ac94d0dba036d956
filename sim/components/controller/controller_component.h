// The component search for the KRaft controller's brokers, topics and partitions.
#pragma once

#include "sim/components/framework/component.h"

namespace squall::components {

[[nodiscard]] const Component& controller_component();

}  // namespace squall::components
