// Recognises the metrics of exporters that are not part of a node: kafka_exporter and kminion, which describe the cluster, and
// node_exporter and the kubelet, which describe hosts.
#pragma once

#include <string_view>

#include "tools/doctor/sources/exposition.h"

namespace squall::doctor {

// Starts the name of each label that comes from the exporter, and not from the scraper.
inline constexpr char own_label_prefix = '.';
// Likewise, for a label that may change from scrape to scrape. Series that differ only in such labels are parts of one.
inline constexpr char ignored_label_prefix = '~';

[[nodiscard]] bool is_cluster_exporter_metric(std::string_view metric);
[[nodiscard]] bool is_host_metric(std::string_view metric);

// Gives such a series the metric and label names that the exporters have in common.
void canonicalize_exporter_name(SeriesName& series);

}  // namespace squall::doctor
