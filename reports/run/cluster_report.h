// The figures of the cluster in a run's report: replication, rebuilds and resources.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/base/json.h"
#include "sim/verdict/impact/cluster_impact.h"

namespace squall::scenarios {

struct ReportRow {
  std::string_view label;
  std::vector<std::string> lines;  // the most important first
};

[[nodiscard]] std::vector<ReportRow> replication_rows(const ClusterImpact& cluster);
[[nodiscard]] std::vector<ReportRow> resource_rows(const ClusterImpact& cluster);
[[nodiscard]] std::vector<ReportRow> memory_rows(const ClusterImpact& cluster);
[[nodiscard]] Json memory_use_json(const MemoryUse& use);
// Adds members to the `impact` object. A figure that was not measured is null.
void add_cluster_json(const ClusterImpact& cluster, Json& impact);

// "12.3s"
[[nodiscard]] std::string show_moment(Instant at);

}  // namespace squall::scenarios
