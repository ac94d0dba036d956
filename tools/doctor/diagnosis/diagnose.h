// Turns an observation into findings and a health score. docs/reference/doctor.md describes the rules.
#pragma once

#include <span>

#include "tools/doctor/model/observation.h"
#include "tools/doctor/model/report.h"

namespace squall::doctor {

// Fills in what the metrics say about nodes, topics and groups. It keeps what a source has already described.
void complete_cluster(Observation& observation);

// Call complete_cluster() first. The result depends on nothing but the observation.
// `parts` are the sources of `whole`, each alone. Their findings are added, so that one source cannot hide those of another.
[[nodiscard]] Report diagnose(const Observation& whole, std::span<const Observation> parts = {});

}  // namespace squall::doctor
