// The text and JSON output of `squall doctor`. docs/reference/doctor.md describes the keys.
#pragma once

#include <string>

#include "core/base/json.h"
#include "tools/doctor/model/report.h"

namespace squall::reports {

// Control characters in names are escaped. Without `verbose`, symptoms and all but the first findings take one line each.
[[nodiscard]] std::string doctor_text(const doctor::Report& report, bool verbose);

[[nodiscard]] Json doctor_json(const doctor::Report& report);

}  // namespace squall::reports
