// Names the faults of a run with real clients that had no effect.
#pragma once

#include <span>
#include <vector>

#include "sim/features/applications/result/applications_result.h"
#include "sim/features/applications/traffic/application_report.h"

namespace squall::scenarios {

struct Cluster;

// The faults of the plan that have changed nothing so far. Users' text in a reason is not escaped.
[[nodiscard]] std::vector<IdleFault> faults_without_effect(const Cluster& cluster, std::span<const ClientTotals> clients);

}  // namespace squall::scenarios
