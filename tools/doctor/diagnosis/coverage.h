// Finds what is missing from an observation: failed scrapes, gaps, counter resets and nodes without metrics.
#pragma once

#include <vector>

#include "tools/doctor/diagnosis/cluster_view.h"

namespace squall::doctor {

// Adds nothing about an instance whose failed scrapes a source has already explained in `found`.
void add_blind_spots(const ClusterView& view, std::vector<BlindSpot>& found);

}  // namespace squall::doctor
