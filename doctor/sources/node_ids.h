// Finds the node id of each scraped instance. Squall exports it, but Kafka does not with the usual exporter rules.
#pragma once

#include <expected>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "doctor/sources/raw_metrics.h"

namespace squall::doctor {

using NodeIds = std::map<std::string, NodeId, std::less<>>;  // by `instance` label

// Returns the instances that export metrics of Kafka itself.
[[nodiscard]] std::set<std::string_view> kafka_instances(const SeriesSet& jmx);

// Uses, in this order: the id that the instance exports; `named`; a node_id or broker_id label; the partitions that the
// instance leads; its host. The last two need the admin API's `cluster`. Fails if an instance contradicts `named`.
[[nodiscard]] std::expected<NodeIds, std::string> find_node_ids(const RawMetrics& raw,
                                                                const std::map<NodeId, std::string>& named,
                                                                const ClusterInfo& cluster);

}  // namespace squall::doctor
