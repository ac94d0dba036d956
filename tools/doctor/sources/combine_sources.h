// Turns what the sources have read into the observations for a diagnosis.
#pragma once

#include <expected>
#include <map>
#include <optional>
#include <string>

#include "tools/doctor/sources/observe.h"
#include "tools/doctor/sources/raw_metrics.h"
#include "tools/doctor/sources/sample_grid.h"

namespace squall::doctor {

class AdminHistory;

struct ScrapedSource {
  RawMetrics samples{};
  std::map<NodeId, std::string> named_instances{};  // whose node id the user gave
  std::optional<SampleGrid> slow_scrapes{};         // set if some endpoints were polled less often than others
};

[[nodiscard]] bool has_cluster_samples(const RawMetrics& raw);

// `admin` is null or has a snapshot. Fails if the sources cover several clusters.
[[nodiscard]] std::expected<Observations, std::string> combine_sources(ScrapedSource scraped, const AdminHistory* admin);

}  // namespace squall::doctor
