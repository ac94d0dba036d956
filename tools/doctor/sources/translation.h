// Turns the samples of all exporters into Squall's metrics, so that the diagnosis needs only one vocabulary.
#pragma once

#include "tools/doctor/sources/node_ids.h"

namespace squall::doctor {

// Fills `observation.metrics`, and returns the ids of its instances. `named` has the ids that the user gave, and
// `observation.cluster` what the admin API knows. Fails if the samples contradict `named`, or cover several clusters.
[[nodiscard]] std::expected<NodeIds, std::string> translate_metrics(RawMetrics raw, const std::map<NodeId, std::string>& named,
                                                                    Observation& observation);

}  // namespace squall::doctor
