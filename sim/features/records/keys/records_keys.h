// The `produce` and `consume` workloads.
#pragma once

#include "sim/scenario/language/feature_keys.h"

namespace squall::scenarios {
namespace schema {

extern const FeatureKeys records_feature_keys;

inline constexpr Heading consumer_keys{"consumer", "[[workload]] with `consume`", kinds(WorkloadKind::consume)};

}  // namespace schema

// Reads `rate` and `rate_changes`, after `record_size`.
void parse_producer_rate(Section& section, WorkloadSpec& into);

}  // namespace squall::scenarios
