// Finds what is missing from an observation: failed scrapes, gaps, counter resets and nodes without metrics.
#pragma once

#include <vector>

#include "doctor/diagnosis/cluster_view.h"

namespace squall::doctor {

[[nodiscard]] std::vector<BlindSpot> find_blind_spots(const ClusterView& view);

}  // namespace squall::doctor
