// The blind spots that hide consumer lag.
#pragma once

#include <string_view>

#include "tools/doctor/model/observation.h"

namespace squall::doctor {

inline constexpr std::string_view unseen_group_lag = "lag of group";
inline constexpr std::string_view unseen_partition_lag = "load and lag of partition";

[[nodiscard]] inline bool hides_lag(const BlindSpot& spot) {
  return spot.what.starts_with(unseen_group_lag) || spot.what.starts_with(unseen_partition_lag);
}

}  // namespace squall::doctor
