// Attributes lost records to a cause, from the election that lost them and the faults injected before it.
#pragma once

#include <span>

#include "harness/impact/record_ledger.h"
#include "harness/targets/fault_statistics.h"

namespace squall::scenarios {

[[nodiscard]] LossCause cause_of(const LostRange& range, std::span<const FaultEntry> faults);

}  // namespace squall::scenarios
