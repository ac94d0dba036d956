// The phases that observers of a run's progress react to.
#pragma once

#include <string_view>

namespace squall::scenarios {

inline constexpr std::string_view set_up_phase = "set-up";
inline constexpr std::string_view load_phase = "running the workloads";
inline constexpr std::string_view workloads_end_phase = "workloads end";
inline constexpr std::string_view stopping_phase = "stopping";

}  // namespace squall::scenarios
