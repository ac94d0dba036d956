// Decides whether one finding can be the cause of another, from their kinds, places and times.
#pragma once

#include <cstdint>

#include "tools/doctor/diagnosis/suspects.h"

namespace squall::doctor {

// If two findings could explain each other, the stronger link wins.
enum class Link : std::uint8_t { none, possible, simultaneous, known };

[[nodiscard]] Link link_between(const ClusterView& view, const Suspect& cause, const Suspect& effect);
// Whether they began at the same time, as far as the scrapes can tell.
[[nodiscard]] bool began_together(const Timeline& time, const Finding& one, const Finding& other);

}  // namespace squall::doctor
