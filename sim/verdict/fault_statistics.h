// The list of injected faults and their effects. Every target keeps one.
// `sim/world/ledger.h` is a plain container that knows nothing of the simulation.
#pragma once

#include "sim/world/ledger.h"

namespace squall::scenarios {

using sim::FaultEntry;
using sim::FaultId;
using FaultStatistics = sim::Ledger;

}  // namespace squall::scenarios
