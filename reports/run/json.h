// Times as they appear in the JSON output of all commands.
#pragma once

#include "core/base/json.h"
#include "core/base/time.h"

namespace squall::scenarios {

// A time in seconds, truncated to microseconds.
[[nodiscard]] Json seconds_json(Duration time);
[[nodiscard]] inline Json seconds_json(Instant at) { return seconds_json(at.time_since_epoch()); }

}  // namespace squall::scenarios
