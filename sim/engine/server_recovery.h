// Decides on any target whether the servers have recovered from all faults.
#pragma once

#include <optional>
#include <string>

#include "sim/engine/cluster.h"

namespace squall::scenarios {

// Empty if every server serves, a controller is active, and every ISR is complete. Otherwise it says what is missing.
[[nodiscard]] std::optional<std::string> find_unrecovered_server(const Cluster& cluster);

}  // namespace squall::scenarios
