// The HTML report of `squall doctor`: a single file that works offline.
#pragma once

#include <string>
#include <string_view>

#include "tools/doctor/model/observation.h"

namespace squall::reports {

// `report_json` is the output of `squall doctor --json`. The observation supplies the charts over time.
[[nodiscard]] std::string doctor_page(const doctor::Observation& observation, std::string_view report_json);

}  // namespace squall::reports
