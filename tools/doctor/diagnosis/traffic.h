// The load, lag and flows of a report.
#pragma once

#include "tools/doctor/diagnosis/cluster_view.h"
#include "tools/doctor/model/report.h"

namespace squall::doctor {

void add_traffic(const ClusterView& view, Report& report);

}  // namespace squall::doctor
