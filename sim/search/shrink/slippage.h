// Keeps a shrunk failure from turning into one that a correct cluster has too.
//
// A check that fails after the heal may only say that the recovery took too long. With fewer nodes or default timeouts a
// correct cluster may be that slow as well, or may never work.
#pragma once

#include <cstdint>

#include "sim/search/shrink/shrink.h"

namespace squall::scenarios {

enum class Recovery : std::uint8_t {
  irrelevant,  // the failure does not depend on a time limit after the heal
  slow,        // it goes away when the cluster gets at least two minutes to recover
  stuck,       // it only comes later then
};

// Costs one run if `failure` came within two minutes after the heal.
[[nodiscard]] Recovery classify_recovery(const Scenario& scenario, const Failure& failure, Trials& trials);

// Whether `scenario` has faults and fails in the same way without them. Costs one run.
[[nodiscard]] bool fails_without_its_faults(const Scenario& scenario, const Failure& failure, Trials& trials);

}  // namespace squall::scenarios
