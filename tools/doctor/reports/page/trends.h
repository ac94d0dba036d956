// The data of the charts on the doctor's page.
#pragma once

#include "core/base/json.h"
#include "tools/doctor/model/observation.h"

namespace squall::reports {

// Returns {times_ms, charts: [{title, unit, by_node, total, lines: [{name, points}]}]}, whose size does not depend on that of
// the cluster. A point is null where nothing was sampled, and a chart without any point is left out.
[[nodiscard]] Json trends_json(const doctor::Observation& observation);

}  // namespace squall::reports
