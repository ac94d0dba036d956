// The metrics of a node in Prometheus' text format.
#pragma once

#include <string>

#include "core/runtime/metrics.h"

namespace squall::broker {

// Runs the collectors. It never waits and has no effect on a simulated run, so it may be called outside any fiber.
[[nodiscard]] std::string metrics_text(runtime::Metrics& metrics);

}  // namespace squall::broker
