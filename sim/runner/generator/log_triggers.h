// Faults at the log lines of Apache Kafka, which reports no server events.
#pragma once

#include "sim/search/generator/draft.h"

namespace squall::generator {

// Registers the lines of the subsystems that the draft uses as transitions. Call it after the features.
void add_log_transitions(Draft& draft);
// Hits a server while it starts, or while it loads a coordinator.
[[nodiscard]] Table sample_start_fault(const Draft& draft, const Choices& choices);

}  // namespace squall::generator
