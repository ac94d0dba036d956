// Counts the initialisation of a transactional producer for the outage of its workload.
#pragma once

#include "harness/engine/context.h"
#include "harness/verdict/impact/operation_meter.h"

namespace squall::scenarios {

// The first initialisation waits for the creation of the transaction state topic, which is no outage.
inline void measure_init(OperationTimer& timer, const RunContext& run, const WorkloadPlan& workload, Instant began,
                         bool succeeded) {
  constexpr Duration startup = std::chrono::seconds{2};
  if (succeeded && run.now() <= run.begun + workload.start + startup) return;
  timer.start_at(began);
  succeeded ? timer.ended() : timer.failed();
}

}  // namespace squall::scenarios
