// Converts a configured time to a `Duration`. Kafka's settings use the largest integer for "never", which has no `Duration`.
#pragma once

#include <algorithm>

#include "core/base/time.h"

namespace squall {

// The limit is 50 years, so that a small multiple of the result can still be added to an instant.
template <class Unit>
[[nodiscard]] constexpr Duration saturated_duration(std::int64_t count) {
  constexpr std::int64_t limit = std::chrono::duration_cast<Unit>(std::chrono::years{50}).count();
  return Unit{std::clamp(count, -limit, limit)};
}

}  // namespace squall
