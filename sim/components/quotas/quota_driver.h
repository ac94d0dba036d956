// Applies the operations to the server's code and to the model, and compares the results.
#pragma once

#include "sim/components/framework/component.h"

namespace squall::components::quotas_search {

void run_operations(ComponentRun& run);

}  // namespace squall::components::quotas_search
