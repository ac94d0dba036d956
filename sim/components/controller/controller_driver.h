// Turns operations into controller requests, and compares the responses with the model's.
#pragma once

#include "sim/components/framework/component.h"

namespace squall::components::controller_search {

void run_operations(ComponentRun& run);

}  // namespace squall::components::controller_search
