// Runs a TransactionCoordinator on an in-memory `__transaction_state` partition, and compares it with the model.
#pragma once

#include "sim/components/framework/component.h"

namespace squall::components::transactions_search {

void run_sequence(ComponentRun& run);

}  // namespace squall::components::transactions_search
