// Changes settings of a scenario by key, for `sweep --vary`. docs/reference/values.md lists the forms of a key.
#pragma once

#include <expected>
#include <span>
#include <string>

#include "sim/scenario/language/scenario.h"

namespace squall::scenarios {

struct Override {
  std::string key;    // a path (`workload[1].acks`) or a short form (`acks`, `min.insync.replicas`)
  std::string value;  // as in a scenario file; quotes are optional
};

// Applies all overrides, then validates the result. It has new text and a new digest, and keeps the name and file.
// Returns a one-line error for a bad value, and for a key that is unknown, ambiguous, shadowed or without effect.
[[nodiscard]] std::expected<Scenario, std::string> with_overrides(const Scenario& scenario,
                                                                  std::span<const Override> overrides);

}  // namespace squall::scenarios
