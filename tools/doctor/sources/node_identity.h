// Gives each node one `instance` label and one copy of each series, although its address may change, another node may take
// that address, and several jobs or Prometheus replicas may scrape it.
#pragma once

#include "tools/doctor/sources/node_ids.h"

namespace squall::doctor {

// Relabels the nodes' series with the target labels of their latest scrape, and restores exported_* labels. `inferred` has
// ids of instances that export none.
[[nodiscard]] NodeTargets unify_nodes(RawMetrics& raw, const NodeIds& inferred = {});

}  // namespace squall::doctor
