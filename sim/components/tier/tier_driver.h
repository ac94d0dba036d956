// Applies the operations to the replicas and to the model, and compares them.
#pragma once

#include "sim/components/framework/component.h"

namespace squall::components::tier_search {

void run_sequence(ComponentRun& run);

}  // namespace squall::components::tier_search
