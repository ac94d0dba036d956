// A follower's view of its damaged log (core/log/damage/damage.h).
#pragma once

#include "core/base/types.h"
#include "core/log/log.h"

namespace squall::broker {

// A follower says so in its fetches, and a Squall leader then keeps it out of the ISR.
[[nodiscard]] bool awaits_repair(const log::Log& log);

// A follower has applied a fetch response with this high watermark. May wait if that completes a repair.
void note_repair_progress(log::Log& log, LeaderEpoch leader_epoch, Offset leader_high_watermark);

}  // namespace squall::broker
