// The observed fall of a disk's free space, in bytes per second. `free` is in time order.
#pragma once

#include <span>

#include "tools/doctor/outlook/robust.h"

namespace squall::doctor {

inline constexpr double steady_fall_seconds = 240;

// Returns the trend of all samples, without the sawtooth of retention.
[[nodiscard]] double overall_fall(std::span<const TimedValue> free);
// Returns the rate at the end if it is steady and has led below all earlier lows of the last hour, otherwise 0.
[[nodiscard]] double steady_fall(std::span<const TimedValue> free);

}  // namespace squall::doctor
