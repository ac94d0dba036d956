// Shortens a failing sequence, and moves its arguments towards their defaults.
#pragma once

#include <functional>

#include "sim/components/framework/component.h"

namespace squall::components {

// The result is the last sequence for which `still_fails` returned true.
[[nodiscard]] Sequence shrink_sequence(Sequence sequence, const std::function<bool(const Sequence&)>& still_fails,
                                       const std::function<bool()>& has_time);

}  // namespace squall::components
