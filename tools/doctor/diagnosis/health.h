// The health score and its components.
#pragma once

#include "tools/doctor/diagnosis/cluster_view.h"
#include "tools/doctor/model/report.h"

namespace squall::doctor {

// Reads the report's findings and the causes that were not judged.
void add_health(const ClusterView& view, Report& report);

}  // namespace squall::doctor
