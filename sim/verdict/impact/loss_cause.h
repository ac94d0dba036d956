// Attributes lost records to a cause, from the election that lost them and the faults injected before it.
#pragma once

#include <span>

#include "sim/verdict/fault_statistics.h"
#include "sim/verdict/impact/record_ledger.h"

namespace squall::scenarios {

[[nodiscard]] LossCause cause_of(const LostRange& range, std::span<const FaultEntry> faults);
// For a target without server events, where a loss shows only in the final read. If one of the elections that a polled view has
// shown explains it, sets the cause and the time of `loss`.
void explain_by_polled_elections(LostRange range, std::span<const LeaderChange> elections, std::span<const FaultEntry> faults,
                                 Loss& loss);
// What the last fault that destroys stored data does; `unexplained` if there is none.
[[nodiscard]] LossCause latest_storage_harm(std::span<const FaultEntry> faults);

}  // namespace squall::scenarios
