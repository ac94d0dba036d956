// The component search of the ZooKeeper-mode controller and the migration to KRaft.
#pragma once

#include "sim/components/framework/component.h"

namespace squall::components {

[[nodiscard]] const Component& zookeeper_component();

}  // namespace squall::components
