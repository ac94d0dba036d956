// Fits a hardware profile to measured failovers, by simulating the same runs with candidate costs.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>

#include "reports/compare/fit_report.h"
#include "sim/scenario/language/scenario.h"
#include "tools/squall/calibrate/measurements.h"

namespace squall::tools {

// After a crash, the wait for a timeout hides the costs. A controlled shutdown has no such wait.
inline constexpr std::string_view fitted_fault = "broker-shutdown";

struct FittedProfile {
  scenarios::ClusterSpec profile;
  reports::FitReport report;
};

// `base` supplies the costs that are not fitted. Each point is simulated with as many seeds as the most often measured one, and
// at least three.
[[nodiscard]] std::expected<FittedProfile, std::string> fit_profile(const Measurements& measurements,
                                                                    const scenarios::ClusterSpec& base, std::size_t jobs);

}  // namespace squall::tools
