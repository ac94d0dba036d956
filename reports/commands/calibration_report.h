// The output of `squall calibrate`.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "core/base/time.h"

namespace squall::reports {

struct CalibratedCost {
  std::string_view name;
  std::string_view help;
  std::optional<Duration> measured;  // empty if it could not be measured
  Duration in_profile{};
};

// `profile` names the hardware profile that the costs are compared with.
[[nodiscard]] std::string calibration_text(std::span<const CalibratedCost> costs, std::string_view profile);
[[nodiscard]] std::string calibration_json(std::span<const CalibratedCost> costs);
// Lines for the [cluster] table of a scenario.
[[nodiscard]] std::string calibration_toml(std::span<const CalibratedCost> costs, std::string_view profile);

}  // namespace squall::reports
