// What the machines of a scenario cost: its hardware profile, with the single prices that it sets.
#pragma once

#include "sim/scenario/language/scenario.h"
#include "sim/targets/hardware_costs.h"
#include "sim/world/profile.h"

namespace squall::scenarios {

[[nodiscard]] sim::HardwareProfile hardware_of(const ClusterSpec& cluster);
[[nodiscard]] HardwareCosts costs_of(const ClusterSpec& cluster);

}  // namespace squall::scenarios
