// Orders findings so that root causes come before their symptoms.
#pragma once

#include <vector>

#include "doctor/diagnosis/causes.h"

namespace squall::doctor {

struct Suspect {
  const Cause* cause = nullptr;
  Candidate candidate;
};

// `suspects` are in the order of causes(). Each root cause is followed by the findings that it explains.
[[nodiscard]] std::vector<Finding> rank_findings(const ClusterView& view, std::vector<Suspect> suspects);

}  // namespace squall::doctor
