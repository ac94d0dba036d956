// Lets the clients of transactions and tables skip preloaded records, which the final read checks.
#pragma once

#include "harness/engine/context.h"

namespace squall::scenarios {

// The offset after the preloaded records that the partition still has. No workload's record is below it.
[[nodiscard]] Offset existing_data_end(RunContext& run, PartitionId id);

}  // namespace squall::scenarios
