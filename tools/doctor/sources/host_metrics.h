// Attributes the metrics of node_exporter, and the kubelet's volume sizes, to the nodes of the cluster.
#pragma once

#include <optional>
#include <string>

#include "tools/doctor/sources/raw_metrics.h"

namespace squall::doctor {

// Adds series under the instance of each node in squall_node_info, at the times of that node's scrapes. A node's own
// families take precedence. Other hosts are ignored.
void translate_host_metrics(const SeriesSet& hosts, SeriesSet& metrics);

// Returns a PromQL matcher, with a comma, that limits a host metric to the cluster's hosts; nothing if none of them has it.
// `raw` has the cluster's series, and node_uname_info if that exists.
[[nodiscard]] std::optional<std::string> host_matcher(const RawMetrics& raw, std::string_view metric);

}  // namespace squall::doctor
