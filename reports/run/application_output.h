// The findings about outside clients, as text and as JSON. docs/reference/findings.md describes both.
#pragma once

#include <string>

#include "core/base/json.h"
#include "sim/features/applications/traffic/application_report.h"

namespace squall::scenarios {

// Empty if no outside client sent a request.
[[nodiscard]] std::string application_text(const ApplicationReport& report);
[[nodiscard]] Json application_json(const ApplicationReport& report, const ImpactBounds& bounds);

}  // namespace squall::scenarios
