// Finds the node id of each scraped instance. Squall exports it, but Kafka does not with the usual exporter rules.
#pragma once

#include <expected>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "tools/doctor/sources/raw_metrics.h"

namespace squall::doctor {

using NodeIds = std::map<std::string, NodeId, std::less<>>;        // by `instance` label
using NodeTargets = std::map<std::string, Settings, std::less<>>;  // the labels that the scraper added, by `instance`

// Each is empty unless it is given a valid id.
[[nodiscard]] std::optional<NodeId> node_id_of(std::string_view text);
[[nodiscard]] std::optional<NodeId> node_id_of(double value);
// Removes the port and path, and gives all spellings of the loopback address one name.
[[nodiscard]] std::string host_of_address(std::string_view address);

// Returns the instances that export metrics of Kafka itself.
[[nodiscard]] std::set<std::string_view> kafka_instances(const SeriesSet& jmx);

// Returns the id under which each instance led partitions or the quorum, according to the others. Ids may repeat.
[[nodiscard]] NodeIds ids_of_leaders(const RawMetrics& raw);

// Uses, in this order: the id that the instance exports; `named`; its labels; what it leads; its host; the only id that is
// left. `cluster` is the admin API's, and `addresses` lists brokers. Fails if an instance contradicts `named`.
[[nodiscard]] std::expected<NodeIds, std::string> find_node_ids(const RawMetrics& raw, const NodeTargets& kafka_nodes,
                                                                const std::map<NodeId, std::string>& named,
                                                                const ClusterInfo& cluster,
                                                                std::map<NodeId, std::string> addresses);

}  // namespace squall::doctor
