// Orders findings so that root causes come before their symptoms, and the most harmful problem comes first.
#pragma once

#include <vector>

#include "tools/doctor/diagnosis/suspects.h"

namespace squall::doctor {

// Each root cause is followed by the findings that it explains.
[[nodiscard]] std::vector<Finding> rank_findings(const ClusterView& view, std::vector<Suspect> suspects);

}  // namespace squall::doctor
