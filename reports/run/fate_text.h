// The wording of what happened to an input in a system of services.
#pragma once

#include <span>
#include <string>

#include "sim/record/input_fate.h"
#include "sim/verdict/timeline.h"

namespace squall::scenarios {

// Both are printable.
struct FateText {
  std::string cause;
  std::string fix;
  bool is_guess = false;  // the cause lists alternatives that the run did not tell apart
};

// The timeline supplies the nearest fault.
[[nodiscard]] FateText fate_text(const InputFate& fate, std::span<const TimelineEntry> timeline);
[[nodiscard]] FateText delay_text(const InputDelay& delay, std::span<const TimelineEntry> timeline);

}  // namespace squall::scenarios
