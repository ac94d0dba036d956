// Translates the metrics of kafka_exporter and kminion, which read the cluster as clients.
#pragma once

#include <expected>
#include <map>
#include <string>

#include "tools/doctor/sources/node_ids.h"
#include "tools/doctor/sources/scrape_clock.h"

namespace squall::doctor {

struct ListedBroker {
  std::string address;
  std::string rack;
  ScrapeValues is_live;  // 0 or 1
};

// All such exporters as one. It refers to the set that it was read from.
struct ClusterExport {
  MergedTargets data;
  Settings target{};  // the instance and job of the translated series
  std::string cluster_id{};
  std::map<NodeId, ListedBroker> brokers{};
};

// Fails if the exporters describe several clusters.
[[nodiscard]] std::expected<ClusterExport, std::string> read_cluster_exporters(const SeriesSet& set, const NodeTargets& nodes);

// Gives an instance to each listed broker that has none.
void add_listed_brokers(const ClusterExport& exported, NodeIds& ids, SeriesSet& metrics);

// Adds the families that `metrics` lacks, so that nothing is counted twice.
void translate_cluster_export(const ClusterExport& exported, const NodeIds& ids, SeriesSet& metrics);

}  // namespace squall::doctor
