// What the machines of a scenario cost: its hardware profile, with the single prices that it sets.
#pragma once

#include "harness/scenario/language/scenario.h"
#include "harness/targets/hardware_costs.h"
#include "sim/profile.h"

namespace squall::scenarios {

[[nodiscard]] sim::HardwareProfile hardware_of(const ClusterSpec& cluster);
[[nodiscard]] HardwareCosts costs_of(const ClusterSpec& cluster);

}  // namespace squall::scenarios
