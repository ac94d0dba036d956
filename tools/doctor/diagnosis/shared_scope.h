// Names what the nodes of one incident have in common, such as a rack.
#pragma once

#include <vector>

#include "tools/doctor/diagnosis/suspects.h"

namespace squall::doctor {

// Where one cause began on several nodes that share something, each finding gets all of them as its scope.
void add_shared_scopes(const ClusterView& view, std::vector<Suspect>& suspects);

}  // namespace squall::doctor
