// The search over the group coordinator.
#pragma once

#include "sim/components/framework/component.h"

namespace squall::components {

[[nodiscard]] const Component& groups_component();

namespace groups_search {
void run_groups(ComponentRun& run);
}

}  // namespace squall::components
