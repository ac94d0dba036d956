#include "harness/targets/sim/hardware.h"

#include "sim/prices.h"

namespace squall::scenarios {

sim::HardwareProfile hardware_of(const ClusterSpec& cluster) {
  sim::HardwareProfile profile = *sim::profile_named(cluster.hardware);
  for (const auto& [name, price] : cluster.costs) sim::set_price(profile, *sim::price_named(name), Duration{price.least()});
  return profile;
}

}  // namespace squall::scenarios
