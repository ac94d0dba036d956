// Names of nodes for reports, and the meaning of the labels that a scraper adds to a node's series.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "tools/doctor/model/observation.h"

namespace squall::doctor {

// Empty for a placeholder, which no output may show.
[[nodiscard]] std::optional<NodeId> real_node_id(const ClusterInfo& cluster, std::optional<NodeId> id);
// "2", or the instance of a node without an id.
[[nodiscard]] std::string id_or_instance(const ClusterInfo& cluster, NodeId id);
[[nodiscard]] inline std::string broker_subject(const ClusterInfo& cluster, NodeId id) {
  return "broker:" + id_or_instance(cluster, id);
}

enum class TargetLabel : std::uint8_t { node_id, pod, pod_namespace, host, host_address, rack, zone, region, version, cluster };

[[nodiscard]] Settings labels_of(const Series& series);
// Returns the value under any of the label's usual names, or "".
[[nodiscard]] std::string target_label(const Settings& labels, TargetLabel which);
// Keeps only letters and digits, in lower case.
[[nodiscard]] std::string flattened_name(std::string_view name);

}  // namespace squall::doctor
