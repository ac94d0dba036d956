// Runs a LogManager with one log on a simulated disk, and compares the log's producer state with the model.
#pragma once

#include "sim/components/framework/component.h"

namespace squall::components::producers_search {

void run_sequence(ComponentRun& run);

}  // namespace squall::components::producers_search
